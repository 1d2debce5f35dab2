/**
 * The handlers of the boards, and the laws of their calls. Each execution appends a new number to the state. So the last
 * state lists all committed executions, and each earlier state is a prefix of it.
 */
import * as Effect from "effect/Effect"
import * as Actor from "../../../../src/actor/Actor.js"
import type { Finding } from "../Finding.js"
import type { Stage } from "../Setting.js"
import type { Event, Release } from "./declarations.js"

export type Log = ReadonlyArray<number>

export interface Call {
  readonly board: string
  /** A `crash` fails only once. An `edit` is the operator's, and has no event. */
  readonly kind: "plain" | "pinned" | "quiet" | "slow" | "failure" | "crash" | "forbidden" | "edit"
  /** Who may have made it. Its first execution leaves one. */
  users: ReadonlyArray<string | undefined>
  outcome: "unknown" | "taken" | "declined"
  /** When a page has begun it. */
  readonly since?: number
  answer?: number | void
  hasCrashed?: boolean
}

interface Entry {
  readonly call: Call
  readonly at: number
  readonly events: ReadonlyArray<Event & { readonly number: number }>
}

export class Boards {
  readonly calls: Array<Call> = []
  readonly entries: Array<Entry> = []
  /** How often a board has woken, or has computed a view. */
  stirs = 0

  constructor(private readonly stage: Stage, private readonly onStep: (node: string) => void) {}

  loud(log: Log): Log {
    return log.filter((entry) => this.entries[entry]!.call.kind !== "quiet")
  }

  behaviorOf({ type }: Release, node: string) {
    const { calls, entries, stage: { draws, now, setting: { tempo }, tell, violation } } = this
    return type.on((self) => {
      const checkCaller = (users: Call["users"]) => {
        if (!users.includes(self.caller)) violation("a handler sees its caller", `${self.caller} is not in [${users}]`)
      }
      const show = (view: Log, log: Log) => {
        this.stirs++
        return Actor.reply(view, log)
      }
      const append = (log: Log, call: Call) => {
        const entry = entries.length
        const first: Event = call.kind === "pinned" ? { _tag: "Pinned", entry } : { _tag: "Posted", entry, note: "new" }
        const all: ReadonlyArray<Event> = [first, { _tag: "Echoed", entry }]
        const events = all.slice(0, call.kind === "quiet" ? 0 : draws.between(1, 2))
        entries.push({ call, at: now(), events: events.map((event) => ({ ...event, number: self.publish(event) })) })
        tell(`${node} adds entry ${entry} of post ${calls.indexOf(call)} to board ${self.id}, after ${log.at(-1)}`)
        checkCaller(call.users)
        call.users = [self.caller]
        this.onStep(node)
        return Actor.reply(entry, [...log, entry])
      }
      this.stirs++
      return {
        Post: (log, message) => {
          const call = calls[message.call]!
          if (call.kind === "forbidden") violation("a forbidden call never arrives", `post ${message.call}`)
          if (call.kind === "slow") return Effect.map(Effect.sleep(draws.size(1, tempo)), () => append(log, call))
          const reply = append(log, call)
          if (call.kind === "failure") return Effect.fail(message.call)
          if (call.kind !== "crash" || call.hasCrashed === true) return reply
          call.hasCrashed = true
          return Effect.die(new Error("a planted crash"))
        },
        Clear: (log) => (self.delete(), log),
        Whole: (log) => show(log, log),
        Loud: (log) => show(this.loud(log), log)
      }
    })
  }

  /** Each user has one page. A call that its page has given up must stay behind its fence, as long as that lasts. */
  private *overtaken(log: Log): Iterable<Finding> {
    const { calls, stage: { setting: { options: { keyLifetime } } } } = this
    const entries = log.map((entry) => this.entries[entry]!).filter(({ call }) => call.since !== undefined)
    for (const [i, { at, call }] of entries.entries()) {
      const later = entries.slice(0, i).find((other) =>
        other.call.users[0] === call.users[0] && other.call.since! > call.since! &&
        (call.outcome !== "unknown" || at - other.at < keyLifetime)
      )
      if (later === undefined) continue
      const detail = `post ${calls.indexOf(call)} is ${call.outcome}, and follows post ${calls.indexOf(later.call)}`
      yield ["a page's calls keep their order", detail]
    }
  }

  *judge(board: string, log: Log): Iterable<Finding> {
    yield* this.overtaken(log)
    for (const [number, call] of this.calls.entries()) {
      if (call.board !== board) continue
      const own = log.filter((entry) => this.entries[entry]!.call === call)
      const detail = `post ${number} is ${call.outcome}, and has the entries [${own}]`
      if (own.length > 1) yield ["a page's call takes effect once", detail]
      if (call.outcome === "declined" && own.length > 0) yield ["a page's refused call has no effect", detail]
      if (call.outcome === "taken" && !own.includes(call.answer ?? own[0]!)) yield ["a page's answer is true", detail]
    }
  }
}
