/** The rules of the room. Each handler is one step: its state, rows, events and jobs commit together. */
import { Effect, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { answer, sendEmail } from "./agent.ts"
import { Busy, draftOf, Generate, limits, Read, Room, Send, Sent } from "./shared.ts"
import type { Ended, Line, State, Turn } from "./shared.ts"

const idle: Turn = { _tag: "Idle" }
const blank: Turn = { _tag: "Writing", text: "" }

export const RoomLive = Room.on((self) => {
  const { lines } = self.collections

  /** Begins a turn, and adds a line to the history if one is given. */
  const turnTo = ({ next }: State, turn: Turn, line?: Line): State => {
    self.publish({ _tag: "Turned", turn, line })
    if (line === undefined) return { next, turn }
    lines.set(next, line)
    lines.remove(next - limits.lines)
    return { next: next + 1, turn }
  }

  const beginAnswer = (state: State, line: Line) => {
    self.run(new Generate(), { name: "answer" })
    return turnTo(state, blank, line)
  }

  /** After this step, no further message of the job's Stream arrives, and a crash cannot run the job again. */
  const endAnswer = (state: State, end: Ended["end"], turn: Turn = idle) => {
    if (state.turn._tag !== "Writing") return state
    self.cancelJob("answer")
    return turnTo(state, turn, { _tag: "Answer", text: draftOf(state), end })
  }

  return {
    *Read(state) {
      const rows = yield* lines.range({ limit: limits.lines })
      return Actor.reply({ ...state, lines: rows.map(([, line]) => line) }, state)
    },
    Say: (state, { text }) => {
      if (state.turn._tag !== "Idle") return Effect.fail(new Busy())
      return Actor.reply(undefined, beginAnswer(state, { _tag: "Post", user: self.caller!, text }))
    },
    Stop: (state) => endAnswer(state, "stopped"),

    // a retry begins a new Stream, so this clears the text of the attempt before
    Began: (state) => turnTo(state, blank),
    Token: (state, { text }) => {
      const draft = draftOf(state) + text
      if (draft.length > limits.answer) return endAnswer(state, "cut")
      self.publish({ _tag: "Wrote", text })
      return { ...state, turn: { _tag: "Writing", text: draft } }
    },
    Ended: (state, { end }) => endAnswer(state, end),
    Asked: (state, { email }) => endAnswer(state, "complete", { _tag: "Asking", email }),

    Decide: (state, { isApproved, line }) => {
      if (state.turn._tag !== "Asking" || line !== state.next) return state
      const { email } = state.turn
      const user = self.caller!
      if (!isApproved) return beginAnswer(state, { _tag: "Email", email, user, outcome: "denied" })
      self.run(new Send({ email }))
      return turnTo(state, { _tag: "Sending", email, user })
    },
    Sent: (state, { isConfirmed }) => {
      if (state.turn._tag !== "Sending") return state
      const { email, user } = state.turn
      return beginAnswer(state, { _tag: "Email", email, user, outcome: isConfirmed ? "sent" : "unconfirmed" })
    }
  }
}, {
  Generate: (_, { id }) =>
    Stream.unwrap(Effect.gen(function*() {
      const chat = yield* DurableActor.ask(yield* DurableActor.ref(Room, id), new Read())
      return answer(chat.lines)
    })),
  // the tool has a job of its own, so that a retry of the model cannot repeat it
  Send: ({ email }, { key }) => Effect.as(sendEmail(email, key), new Sent({ isConfirmed: true }))
})
