/** What the server and the page both know: the room, its messages, and what clients may use. */
import { Schedule, Schema } from "effect"
import { Actor, DurableActor } from "synod/declare"

export const limits = { name: 24, post: 2_000, answer: 8_000, members: 50, page: 50 }

const textUpTo = (length: number) => Schema.NonEmptyString.check(Schema.isMaxLength(length))

/** The name of a user, or of a room. */
export const Name = textUpTo(limits.name)

/** The parameters of the agent's tool. */
export const Email = Schema.Struct({ to: textUpTo(200), subject: textUpTo(200), body: textUpTo(limits.post) })
export type Email = typeof Email.Type

/** A call of the tool. The provider needs its id and its metadata back, which may have a signature. */
const Call = Schema.Struct({ id: Schema.String, metadata: Schema.Record(Schema.String, Schema.Json), email: Email })

/** A finished part of the conversation. */
export const Line = Schema.TaggedUnion({
  Post: { number: Schema.Int, user: Name, text: Schema.String },
  Answer: { number: Schema.Int, text: Schema.String, end: Schema.Literals(["complete", "stopped", "cut", "failed"]) },
  Email: { number: Schema.Int, call: Call, user: Name, outcome: Schema.Literals(["sent", "denied", "unconfirmed"]) },
  Erased: { number: Schema.Int }
})
export type Line = typeof Line.Type

/** What the agent is doing. Each turn but `Idle` becomes a line. */
export const Turn = Schema.TaggedUnion({
  Idle: {},
  Writing: { text: Schema.String },
  Asking: { call: Call },
  Sending: { call: Call, user: Name }
})
export type Turn = typeof Turn.Type

const State = Schema.Struct({
  /** The first member owns the room. */
  members: Schema.Array(Name),
  turn: Turn,
  /** The number of the line that the turn becomes. If the agent is idle, the next post gets it. */
  next: Schema.Int,
  /** How many posts have arrived during the turn. They have the numbers after `next`. */
  waiting: Schema.Int
})
export type State = typeof State.Type

const Chat = Schema.Struct({ ...State.fields, lines: Schema.Array(Line) })
export type Chat = typeof Chat.Type

export class NotAllowed extends Schema.TaggedError<NotAllowed>()("NotAllowed", { message: Schema.String }) {}
const command = { success: Schema.Void, failure: NotAllowed }

const Page = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 1e9 }))

// views: the room with its latest lines, and a page of its history, where page 0 is the oldest
export class Read extends Actor.Request("Read", { success: Chat }) {}
export class History extends Actor.Request("History", { payload: { page: Page }, success: Schema.Array(Line) }) {}

// from the page; Stop and Decide name their line, so that a late click cannot affect a later turn
export class Join extends Actor.Request("Join", command) {}
export class Invite extends Actor.Request("Invite", { ...command, payload: { user: Name } }) {}
export class Remove extends Actor.Request("Remove", { ...command, payload: { user: Name } }) {}
export class Say extends Actor.Request("Say", { ...command, payload: { text: textUpTo(limits.post) } }) {}
export class Erase extends Actor.Request("Erase", { ...command, payload: { line: Schema.Int } }) {}
export class Stop extends Actor.Message("Stop", { line: Schema.Int }) {}
export class Decide extends Actor.Message("Decide", { line: Schema.Int, isApproved: Schema.Boolean }) {}

// what the gateways ask
export class Members extends Actor.Request("Members", { success: State.fields.members }) {}

// the job that streams an answer, and its messages
export class Generate extends Actor.Message("Generate") {}
export class Began extends Actor.Message("Began") {}
export class Token extends Actor.Message("Token", { text: Schema.String }) {}
export class Ended extends Actor.Message("Ended", { end: Line.cases.Answer.fields.end }) {}
export class Asked extends Actor.Message("Asked", { call: Call }) {}

// the job that runs the tool, and its result
export class Send extends Actor.Message("Send", { email: Email }) {}
export class Sent extends Actor.Message("Sent", { isConfirmed: Schema.Boolean }) {}

const retry = Schedule.max([Schedule.exponential("500 millis"), Schedule.recurs(3)])

export const Room = DurableActor.make("Room", {
  messages: [Read, History, Members, Join, Invite, Remove, Say, Erase, Stop, Decide],
  private: [Began, Token, Ended, Asked, Sent],
  jobs: [Generate, Send],
  jobOptions: {
    Generate: { retry, timeout: "5 minutes", onGiveUp: () => new Ended({ end: "failed" }) },
    Send: { retry, timeout: "30 seconds", onGiveUp: () => new Sent({ isConfirmed: false }) }
  },
  state: State,
  initial: (): State => ({ members: [], turn: { _tag: "Idle" }, next: 0, waiting: 0 }),
  collections: { lines: DurableActor.map(Schema.Int, Line) },
  events: Schema.TaggedUnion({
    Wrote: { text: Schema.String },
    Changed: { state: State, line: Schema.optional(Line) }
  })
})

// no `events: true`, because a client could then read an erased text in the earlier events
export const Rooms = DurableActor.expose(Room, {
  messages: [Join, Invite, Remove, Say, Erase, Stop, Decide],
  views: [Read, History],
  presence: Schema.Struct({ isTyping: Schema.Boolean }),
  // a client gets a view once, and then keeps it up to date from small events
  apply: {
    Read: (chat, event): Chat => {
      if (event._tag === "Wrote") return { ...chat, turn: { _tag: "Writing", text: draftOf(chat) + event.text } }
      if (event.line === undefined) return { ...chat, ...event.state }
      return { ...event.state, lines: withLine(chat.lines, event.line).slice(-limits.page) }
    },
    History: (lines, event, { page }) => {
      if (event._tag === "Wrote" || event.line === undefined) return lines
      return pageOf(event.line.number) === page ? withLine(lines, event.line) : lines
    }
  }
})

/** Adds a line, or replaces the one with its number. */
const withLine = (lines: ReadonlyArray<Line>, line: Line) => [
  ...lines.filter(({ number }) => number < line.number),
  line,
  ...lines.filter(({ number }) => number > line.number)
]

export const pageOf = (number: number) => Math.floor(number / limits.page)

/** Returns what the agent has written of its present answer. */
export const draftOf = ({ turn }: State) => turn._tag === "Writing" ? turn.text : ""

/** The owner may erase any line, and other members their own posts. */
export const mayErase = ({ members }: State, user: string, line: Line) =>
  user === members[0] || (members.includes(user) && line._tag === "Post" && line.user === user)
