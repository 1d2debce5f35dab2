/** The rules of a room. Each handler is one step: its state, rows, events and jobs commit together. */
import { Effect, Option, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { answer, sendEmail } from "./agent.ts"
import type { Ended, Line, State, Turn } from "./shared.ts"
import { draftOf, Generate, limits, mayErase, NotAllowed, Read, Room, Send, Sent } from "./shared.ts"

const idle: Turn = { _tag: "Idle" }
const blank: Turn = { _tag: "Writing", text: "" }

const refuse = (message: string) => Effect.fail(new NotAllowed({ message }))
const done = (state: State) => Actor.reply(undefined, state)

export const RoomLive = Room.on((self) => {
  const { lines } = self.collections

  // the gateway has asked too, but a removal may commit between its question and this step
  const isMember = ({ members }: State) => members.includes(self.caller!)
  const isOwner = ({ members }: State) => members[0] === self.caller

  /** Tells the watchers of a new state, and writes a line if one is given. */
  const change = (state: State, line?: Line) => {
    if (line !== undefined) lines.set(line.number, line)
    self.publish({ _tag: "Changed", state, line })
    return state
  }

  /** The first user of a room owns it. */
  const claim = (state: State) => state.members.length > 0 ? state : change({ ...state, members: [self.caller!] })

  /** Writes the line with the number `next`, and begins a turn after the posts that have waited. */
  const advance = (state: State, line: Line, turn: Turn) => {
    if (turn._tag === "Writing") self.run(new Generate(), { name: "answer" })
    return change({ ...state, turn, next: state.next + 1 + state.waiting, waiting: 0 }, line)
  }

  /** After this step, no further message of the job's Stream arrives, and a crash cannot run the job again. */
  const endAnswer = (state: State, end: Ended["end"], turn: Turn = state.waiting > 0 ? blank : idle) => {
    if (state.turn._tag !== "Writing") return state
    self.cancelJob("answer")
    return advance(state, { _tag: "Answer", number: state.next, text: draftOf(state), end }, turn)
  }

  return {
    *Read(state) {
      const rows = yield* lines.range({ reverse: true, limit: limits.page })
      return Actor.reply({ ...state, lines: rows.map(([, line]) => line).toReversed() }, state)
    },
    *History(state, { page }) {
      const rows = yield* lines.range({ from: page * limits.page, before: (page + 1) * limits.page })
      return Actor.reply(rows.map(([, line]) => line), state)
    },

    Members: (state) => Actor.reply(state.members, state),
    Join: (before) => {
      const state = claim(before)
      return isMember(state) ? done(state) : refuse("You are not a member.")
    },
    Invite: (state, { user }) => {
      if (!isOwner(state)) return refuse("Only the owner invites.")
      if (state.members.includes(user)) return done(state)
      if (state.members.length >= limits.members) return refuse("The room is full.")
      return done(change({ ...state, members: [...state.members, user] }))
    },
    Remove: (state, { user }) => {
      if (!isOwner(state) || user === self.caller) return refuse("Only the owner removes, and only others.")
      return done(change({ ...state, members: state.members.filter((member) => member !== user) }))
    },

    Say: (before, { text }) => {
      const state = claim(before)
      if (!isMember(state)) return refuse("You are not a member.")
      const post = { _tag: "Post", user: self.caller!, text } as const
      if (state.turn._tag === "Idle") return done(advance(state, { ...post, number: state.next }, blank))
      const waiting = state.waiting + 1
      return done(change({ ...state, waiting }, { ...post, number: state.next + waiting }))
    },
    *Erase(state, { line: number }) {
      const line = yield* lines.get(number)
      if (Option.isNone(line) || !mayErase(state, self.caller!, line.value)) {
        return yield* refuse("You cannot erase that.")
      }
      return done(change(state, { _tag: "Erased", number }))
    },
    Stop: (state, { line }) => isMember(state) && line === state.next ? endAnswer(state, "stopped") : state,

    // a retry begins a new Stream, so this clears the text of the attempt before
    Began: (state) => change({ ...state, turn: blank }),
    Token: (state, { text }) => {
      const draft = draftOf(state) + text
      if (draft.length > limits.answer) return endAnswer(state, "cut")
      self.publish({ _tag: "Wrote", text })
      return { ...state, turn: { _tag: "Writing", text: draft } }
    },
    Ended: (state, { end }) => endAnswer(state, end),
    Asked: (state, { call }) => endAnswer(state, "complete", { _tag: "Asking", call }),

    Decide: (state, { isApproved, line: number }) => {
      if (!isMember(state) || state.turn._tag !== "Asking" || number !== state.next) return state
      const { call } = state.turn
      const user = self.caller!
      if (!isApproved) return advance(state, { _tag: "Email", number, call, user, outcome: "denied" }, blank)
      self.run(new Send({ email: call.email }))
      return change({ ...state, turn: { _tag: "Sending", call, user } })
    },
    Sent: (state, { isConfirmed }) => {
      if (state.turn._tag !== "Sending") return state
      const { call, user } = state.turn
      const outcome = isConfirmed ? "sent" : "unconfirmed"
      return advance(state, { _tag: "Email", number: state.next, call, user, outcome }, blank)
    }
  }
}, {
  Generate: (_, { id }) =>
    Stream.unwrap(Effect.gen(function*() {
      const chat = yield* DurableActor.ask(yield* DurableActor.ref(Room, id), new Read())
      return answer(chat.lines.filter(({ number }) => number < chat.next))
    })),
  // the tool has a job of its own, so that a retry of the model cannot repeat it
  Send: ({ email }, { key }) => Effect.as(sendEmail(email, key), new Sent({ isConfirmed: true }))
})
