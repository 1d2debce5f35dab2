/** One real client, with its user and its calls. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { ActorClient } from "../../../../src/durable/gateway/ActorClient.js"
import { makeClient } from "../../../../src/durable/gateway/internal/client/client.js"
import { httpOver } from "../../../../src/durable/gateway/internal/simulated.js"
import type { Failure } from "../Operator.js"
import type { Stage } from "../Setting.js"
import type { Boards, Call } from "./Boards.js"
import { Post, type Release } from "./declarations.js"
import type { Gateways } from "./Gateways.js"
import { Uplink } from "./Uplink.js"

/** What faults, limits, deploys and the operator explain. */
const passing = /^(Unreachable|Overloaded|OutboxFull|Full|Paused|Unsupported|Limit|Unauthenticated)$/

export class Page {
  client!: ActorClient
  keys = 0
  hasSocket = false
  /** All who have signed in. The last is the present user. */
  readonly users: Array<string>
  /** When a token from after the faults expires. The next one lasts. */
  lastExpiry = Infinity
  private expiresAt = 0

  constructor(
    private readonly stage: Stage,
    private readonly boards: Boards,
    readonly name: string,
    readonly release: Release
  ) {
    this.users = [name]
  }

  open(gateways: Gateways): Effect.Effect<void, never, Scope> {
    return Effect.gen({ self: this }, function*() {
      const [scope, uplink] = [yield* Effect.scope, new Uplink(this.stage)]
      this.hasSocket = uplink.obstacle === undefined
      const dial = (kind: "socket" | "request") => (url: string) => gateways.dial(kind, this.name, uplink, url, scope)
      this.client = yield* makeClient(
        { url: this.stage.draws.shuffled(gateways.names), token: ({ refresh }) => this.token(refresh) },
        // all pages make the same keys
        {
          ...uplink.obstacle !== "no WebSocket" && { socket: dial("socket") },
          http: httpOver(dial("request")),
          newKey: () => `key ${this.keys++}`,
          newName: () => "page"
        }
      )
    })
  }

  private token(isRefused: boolean): string {
    const { stage: { allows, count, draws, isHealed, now, setting: { tempo } }, users } = this
    if (isRefused) count("a fresh token")
    if (isRefused || this.expiresAt === 0) {
      if (!allows("expiring tokens") || now() >= this.lastExpiry) this.expiresAt = Infinity
      else this.expiresAt = isHealed() ? this.lastExpiry : now() + draws.size(3 * tempo, 20 * tempo)
    }
    if (allows("changing users") && !isHealed() && draws.chance(0.2)) users.push(`${this.name}-${users.length}`)
    return `${users.at(-1)} ${this.expiresAt}`
  }

  /** Returns the error, or `undefined` after an answer. */
  post(board: string, kind: Call["kind"]): Effect.Effect<string | undefined> {
    return Effect.suspend(() => {
      const { boards, client, name, release: { exposed }, stage: { draws, now, setting: { tempo }, tell, violation } } =
        this
      const call: Call = { board, kind, users: this.users, outcome: "unknown", since: now() }
      const message = new Post({ call: boards.calls.push(call) - 1 })
      const [since, timeout] = [now(), draws.chance(0.25) ? draws.size(tempo, 8 * tempo) : 15_000 + 15 * tempo]
      const sent: Effect.Effect<number | void, number | Failure> = draws.chance(0.8)
        ? client.ask(exposed, board, message, { timeout })
        : client.tell(exposed, board, message, { timeout })
      const end = (outcome: Call["outcome"], error?: string) => {
        call.outcome = outcome
        tell(`post ${message.call} is ${outcome}: ${error ?? call.answer}`)
        if (now() - since > timeout) violation("a call ends at its deadline", `post ${message.call} is late`)
        return error
      }
      tell(`${name} begins post ${message.call} (${kind}) to board ${board}`)
      return Effect.match(sent, {
        onSuccess: (answer) => (call.answer = answer, end("taken")),
        onFailure: (error) => {
          if (!this.isExplained(call, error)) violation("a call fails for a reason", `post ${message.call}: ${error}`)
          return end(typeof error !== "number" && error._tag === "OutcomeUnknown" ? "unknown" : "declined", `${error}`)
        }
      })
    })
  }

  private isExplained(call: Call, error: number | Failure): boolean {
    const { boards, stage: { count, setting: { options: { stepTimeout } }, violation } } = this
    if (typeof error === "number") return boards.calls[error] === call
    const { _tag, message, reason = "" } = error
    count(`a page gets ${_tag}`)
    if (/planted|partition/.test(message)) violation("a page learns no secret", message)
    if (_tag === "StepFailed") return call.kind === "crash" || (call.kind === "slow" && stepTimeout !== undefined)
    if (reason === "Forbidden") return call.kind === "forbidden" || this.users.length > 1
    return _tag === "OutcomeUnknown" || passing.test(reason)
  }
}
