/** What the server and the page both know: the room, its messages, and what clients may use. */
import { Schedule, Schema } from "effect"
import { Actor, DurableActor } from "synod/declare"

export const limits = { name: 24, post: 2_000, answer: 8_000, lines: 50 }

const textUpTo = (length: number) => Schema.NonEmptyString.check(Schema.isMaxLength(length))

export const Name = textUpTo(limits.name)

/** The parameters of the agent's tool. */
export const Email = Schema.Struct({ to: textUpTo(200), subject: textUpTo(200), body: textUpTo(limits.post) })
export type Email = typeof Email.Type

/** A finished part of the conversation. */
export const Line = Schema.TaggedUnion({
  Post: { user: Name, text: Schema.String },
  Answer: { text: Schema.String, end: Schema.Literals(["complete", "stopped", "cut", "failed"]) },
  Email: { email: Email, user: Name, outcome: Schema.Literals(["sent", "denied", "unconfirmed"]) }
})
export type Line = typeof Line.Type

/** What the agent is doing. Each turn but `Idle` becomes the next line. */
export const Turn = Schema.TaggedUnion({
  Idle: {},
  Writing: { text: Schema.String },
  Asking: { email: Email },
  Sending: { email: Email, user: Name }
})
export type Turn = typeof Turn.Type

/** `next` is the number of the next line. */
const State = Schema.Struct({ next: Schema.Int, turn: Turn })
export type State = typeof State.Type

const Chat = Schema.Struct({ ...State.fields, lines: Schema.Array(Line) })
export type Chat = typeof Chat.Type

export class Busy extends Schema.TaggedError<Busy>()("Busy", {}) {}

// from the page
export class Read extends Actor.Request("Read", { success: Chat }) {}
export class Say
  extends Actor.Request("Say", { payload: { text: textUpTo(limits.post) }, success: Schema.Void, failure: Busy })
{}
export class Stop extends Actor.Message("Stop") {}
/** It names its line, so that a late click cannot approve another email. */
export class Decide extends Actor.Message("Decide", { line: Schema.Int, isApproved: Schema.Boolean }) {}

// the job that streams an answer, and its messages
export class Generate extends Actor.Message("Generate") {}
export class Began extends Actor.Message("Began") {}
export class Token extends Actor.Message("Token", { text: Schema.String }) {}
export class Ended extends Actor.Message("Ended", { end: Line.cases.Answer.fields.end }) {}
export class Asked extends Actor.Message("Asked", { email: Email }) {}

// the job that runs the tool, and its result
export class Send extends Actor.Message("Send", { email: Email }) {}
export class Sent extends Actor.Message("Sent", { isConfirmed: Schema.Boolean }) {}

const retry = Schedule.max([Schedule.exponential("500 millis"), Schedule.recurs(3)])

export const Room = DurableActor.make("Room", {
  messages: [Read, Say, Stop, Decide],
  private: [Began, Token, Ended, Asked, Sent],
  jobs: [Generate, Send],
  jobOptions: {
    Generate: { retry, timeout: "5 minutes", onGiveUp: () => new Ended({ end: "failed" }) },
    Send: { retry, timeout: "30 seconds", onGiveUp: () => new Sent({ isConfirmed: false }) }
  },
  state: State,
  initial: (): State => ({ next: 0, turn: { _tag: "Idle" } }),
  collections: { lines: DurableActor.map(Schema.Int, Line) },
  events: Schema.TaggedUnion({
    Wrote: { text: Schema.String },
    Turned: { turn: Turn, line: Schema.optional(Line) }
  })
})

export const Rooms = DurableActor.expose(Room, {
  messages: [Say, Stop, Decide],
  views: [Read],
  events: true,
  presence: Schema.Struct({ isTyping: Schema.Boolean }),
  // a page gets the chat once, and then keeps it up to date from small events
  apply: {
    Read: (chat, event): Chat => {
      if (event._tag === "Wrote") return { ...chat, turn: { _tag: "Writing", text: draftOf(chat) + event.text } }
      const { line, turn } = event
      if (line === undefined) return { ...chat, turn }
      return { next: chat.next + 1, turn, lines: [...chat.lines, line].slice(-limits.lines) }
    }
  }
})

/** Returns what the agent has written of its present answer. */
export const draftOf = ({ turn }: State) => turn._tag === "Writing" ? turn.text : ""
