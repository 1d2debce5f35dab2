/**
 * The clients and checks for every replicated key-value store, whichever algorithm orders its commands. Clients put,
 * compare-and-set and read a few keys through sessions, and retry as the service does. Their observations must be
 * linearizable. Each algorithm adds its protocol and a monitor of its own invariants.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { RequestId, Vocabulary } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import type { Answered, Applied, Asked, Request } from "../../../protocols/replication/Types.js"
import type * as History from "../../consistency/History.js"
import { makeRecorder } from "../../consistency/History.js"
import * as Linearizability from "../../consistency/Linearizability.js"
import type { KeyValueInput, Value } from "../../consistency/Specification.js"
import * as Specification from "../../consistency/Specification.js"
import type { Client, ClientApi, Member, Parameters, Session } from "../../simulation/Scenario.js"

/**
 * The vocabulary that an algorithm for a key-value store shares with its clients.
 *
 * @since 0.1.0
 * @category models
 */
export interface Replicated extends Vocabulary {
  readonly state: { readonly applied: number; readonly machine: KeyValue.Store }
  readonly request: Asked<KeyValue.Command>
  readonly reply: Answered<KeyValue.Result>
  readonly event: Applied<KeyValue.Command, KeyValue.Result> | { readonly _tag: string }
}

/**
 * Observes every step of a cluster, and describes the first violated invariant of its algorithm.
 *
 * @since 0.1.0
 * @category models
 */
export interface Monitor<P extends Vocabulary> {
  readonly violation: { readonly property: string; readonly detail: string } | undefined
  check(members: ReadonlyArray<Member<P>>, changed: number, before: Member<P>): Monitor<P>["violation"]
  sent(from: Member<P>, to: NodeId, message: P["message"]): void
  requested(node: NodeId, id: RequestId, request: P["request"]): void
  answered(node: NodeId, id: RequestId, reply: P["reply"]): void
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Options<P extends Vocabulary> {
  /** The number of clients. Defaults to 4. */
  readonly clients?: number | undefined
  /** The number of keys. Defaults to 3. */
  readonly keys?: number | undefined
  /** Whether a client always uses the same node. By default it uses any node. */
  readonly isAtHome?: boolean | undefined
  /** Whether half of the reads are lease reads. Defaults to false. */
  readonly hasLeases?: boolean | undefined
  /**
   * Additional clients with other requests, and the number of their completed operations. Defaults to no clients.
   */
  readonly others?: ReadonlyArray<(api: ClientApi<P>, done: () => void) => Client<P>> | undefined
  /** Judges what the additional clients have observed, at the end. */
  readonly judge?: (() => { readonly property: string; readonly detail: string } | undefined) | undefined
  /** Returns the nodes that must have equal states at the end. Defaults to all nodes. */
  readonly taking?: ((members: ReadonlyArray<Member<P>>) => ReadonlyArray<Member<P>>) | undefined
  /** Returns whether a node is the leader. If the algorithm has leaders, there must be exactly one at the end. */
  readonly leads?: ((state: P["state"]) => boolean) | undefined
  /** An additional check after every step. */
  readonly further?:
    | ((after: Member<P>, before: Member<P>) => { readonly property: string; readonly detail: string } | undefined)
    | undefined
  /** Creates the monitor with the nodes before the first step. */
  readonly monitor: (members: ReadonlyArray<Member<P>>) => Monitor<P>
}

/**
 * Returns the clients and checks of one run.
 *
 * @since 0.1.0
 * @category constructors
 */
export const session = <P extends Replicated>(options: Options<P>): Session<P> => {
  const { leads } = options
  const keys = Array.from({ length: options.keys ?? 3 }, (_, i) => `k${i}`)
  const seen: Seen = { recorder: makeRecorder<KeyValueInput, Value>(), values: new Map(), operations: 0, answered: [] }
  let acknowledged = 0
  let answeredBefore: ReadonlyArray<number> = []
  let monitor: Monitor<P> | undefined
  const leaders = (members: ReadonlyArray<Member<P>>) =>
    members.filter(({ state }) => state !== undefined && leads?.(state) === true).length
  return {
    clients: [
      ...Array.from(
        { length: options.clients ?? 4 },
        (_, i) => (api: ClientApi<P>) => new KeyValueClient(api, i, keys, options, seen)
      ),
      ...(options.others ?? []).map((other) => (api: ClientApi<P>) => other(api, () => seen.operations++))
    ],
    operations: () => seen.operations,
    onEvent: (_, event) => {
      if (isApplied(event)) acknowledged = Math.max(acknowledged, event.index)
    },
    always: (members, changed, before) => {
      monitor ??= options.monitor(members.map((member, i) => i === changed ? before : member))
      return monitor.check(members, changed, before) ?? options.further?.(members[changed]!, before)
    },
    onSend: (from, to, message) => monitor?.sent(from, to, message),
    onRequest: (node, id, request) => monitor?.requested(node, id, request),
    onReply: (node, id, reply) => monitor?.answered(node, id, reply),
    onHeal: () => answeredBefore = [...seen.answered],
    eventually: [
      ...(leads === undefined ? [] : [{
        property: "LeaderAfterHeal",
        within: 3_000,
        missing: (members: ReadonlyArray<Member<P>>) => leaders(members) > 0 ? undefined : "nobody leads"
      }]),
      {
        property: "AnsweredAfterHeal",
        within: 3_000,
        missing: () => {
          const waiting = seen.answered.findIndex((count, client) => count === answeredBefore[client])
          return waiting === -1 ? undefined : `client ${waiting} has no answer`
        }
      }
    ],
    atEnd: (members) => {
      const found: Array<{ readonly property: string; readonly detail: string }> = []
      if (monitor?.violation !== undefined) found.push(monitor.violation)
      if (leads !== undefined && leaders(members) !== 1) {
        found.push({ property: "OneLeaderInTheEnd", detail: `${leaders(members)} nodes lead` })
      }
      const honest = members.filter(({ isLiar }) => isLiar !== true)
      const applied = new Set((options.taking?.(honest) ?? honest).map((member) => member.state?.applied))
      if (applied.size !== 1) {
        found.push({
          property: "ConvergedInTheEnd",
          detail: `the nodes have applied their logs up to ${[...applied].join(", ")}`
        })
      }
      const lastApplied = Math.max(0, ...[...applied].map((index) => index ?? 0))
      if (lastApplied < acknowledged) {
        found.push({
          property: "Durability",
          detail:
            `the entries up to ${acknowledged} were applied earlier, and at the end only those up to ${lastApplied}`
        })
      }
      const { verdict } = judge(seen)
      if (verdict !== "consistent") {
        found.push({ property: "Linearizability", detail: `the clients' history is ${verdict}` })
      }
      const other = options.judge?.()
      if (other !== undefined) found.push(other)
      return found
    },
    seen: { size: () => seen.recorder.size, history: () => seen.recorder.history(), judge: () => judge(seen) }
  }
}

/**
 * Returns a line that names the first invalid parameter, or `undefined`. Parameters can come from anyone. Each must be
 * a number from `least` to `most`, or the name of a planted bug. `most` defaults to 1,000.
 *
 * @since 0.1.0
 * @category guards
 */
export const refusal = (
  scenario: string,
  given: Parameters,
  least: { readonly [name: string]: number },
  bugs: ReadonlyArray<{ readonly name: string }>,
  most: { readonly [name: string]: number } = {}
): string | undefined => {
  for (const [name, value] of Object.entries(given)) {
    const lowest = Object.hasOwn(least, name) ? least[name]! : undefined
    if (name === "bug") {
      if (!bugs.some((bug) => bug.name === value)) return `bug: unknown name ${JSON.stringify(value)}`
    } else if (lowest === undefined) return `${name}: is not a parameter of ${scenario}`
    else if (typeof value !== "number" || !Number.isInteger(value) || value < lowest) {
      return `${name}: must be an integer of at least ${lowest}, got ${JSON.stringify(value)}`
    } else if (value > (most[name] ?? 1_000)) return `${name}: must be at most ${most[name] ?? 1_000}, got ${value}`
  }
  return given["nodes"] === undefined ? "nodes: is missing" : undefined
}

/**
 * Returns the options that are parameters, for the tape.
 *
 * @since 0.1.0
 * @category accessors
 */
export const parametersOf = (options: object, least: { readonly [name: string]: number }): Parameters =>
  Object.fromEntries(
    [...Object.keys(least), "bug"].flatMap((name) => {
      const value: unknown = Reflect.get(options, name)
      return typeof value === "number" || typeof value === "string" ? [[name, value]] : []
    })
  )

const isApplied = <C, R>(event: Applied<C, R> | { readonly _tag: string }): event is Applied<C, R> =>
  event._tag === "Applied"

const judge = ({ recorder }: Seen): Linearizability.Result =>
  Linearizability.check(Specification.keyValue(), recorder.history())

/** The observations of all clients of a run. */
interface Seen {
  readonly recorder: History.Recorder<KeyValueInput, Value>
  /** The last value that a client put, by key. It is a guess that lets some comparisons succeed. */
  readonly values: Map<string, string>
  operations: number
  /** The number of answered operations, by client. */
  readonly answered: Array<number>
}

class KeyValueClient implements Client<Replicated> {
  private session: number | undefined
  private sequence = 0
  private input: KeyValueInput | undefined
  private request: Request<KeyValue.Command> = { _tag: "OpenSession" }
  private tries = 0
  private lives = 0
  /** The process in the history. After an operation with an unknown outcome, the client continues as a new process. */
  private process: string
  private node: NodeId

  constructor(
    private readonly api: ClientApi<Replicated>,
    private readonly index: number,
    private readonly keys: ReadonlyArray<string>,
    private readonly habits: Pick<Options<never>, "hasLeases" | "isAtHome">,
    private readonly seen: Seen
  ) {
    seen.answered[index] = 0
    this.process = `${index}.0`
    this.node = api.nodes[api.choose(api.nodes.length, "node")]!
  }

  onWake(): void {
    if (this.input === undefined && this.session !== undefined) {
      if (this.api.isClosing()) return
      this.begin(this.session)
    }
    this.api.ask(this.node, this.request, 400)
  }

  private begin(session: number): void {
    const { api, keys, seen } = this
    const key = keys[api.choose(keys.length, "key")]!
    const kind = api.choose(3, "kind")
    this.tries = 0
    if (kind === 0) {
      this.input = { _tag: "Get", key }
      this.request = this.habits.hasLeases === true && api.choose(2, "lease") === 0
        ? { _tag: "Read", byLease: true }
        : { _tag: "Read" }
    } else {
      const sequence = ++this.sequence
      const value = `${this.process}.${sequence}`
      const from = seen.values.get(key)
      const command: KeyValue.Command = kind === 1
        ? { _tag: "Put", key, value }
        : { _tag: "CompareAndSet", key, from, to: value }
      this.input = command._tag === "Put" ? command : { _tag: "Cas", key, from: from ?? null, to: value }
      this.request = { _tag: "Propose", session, sequence, lowest: sequence, command }
      seen.values.set(key, value)
    }
    seen.recorder.invoke(this.process, this.input)
  }

  onReply(reply: Replicated["reply"] | undefined, state: Replicated["state"] | undefined): void {
    switch (reply?._tag) {
      case "SessionOpened":
        this.session = reply.session
        return this.rest()
      case "Applied":
        return this.done(this.input?._tag === "Cas" ? reply.result.applied : null)
      case "Readable":
        return this.done(this.input === undefined ? null : state?.machine.get(this.input.key) ?? null)
      case "SessionExpired":
      case "SessionSuperseded":
        this.abandon()
        return this.rest()
      default:
        return this.retry(reply)
    }
  }

  private retry(reply: Replicated["reply"] | undefined): void {
    const { nodes } = this.api
    if (++this.tries > 30) this.abandon()
    if (this.habits.isAtHome !== true) {
      this.node = reply?._tag === "NotLeader" && reply.leader !== undefined && this.api.choose(2, "follow") === 0
        ? reply.leader
        : nodes[this.api.choose(nodes.length, "node")]!
    }
    this.api.sleep(10 + this.api.choose(90, "backoff"))
  }

  /** Abandons the operation. Its outcome remains unknown, and the client opens a new session. */
  private abandon(): void {
    if (this.input !== undefined) this.seen.recorder.info(this.process)
    this.process = `${this.index}.${++this.lives}`
    this.session = undefined
    this.input = undefined
    this.request = { _tag: "OpenSession" }
    this.tries = 0
  }

  private done(output: Value): void {
    if (this.input !== undefined) {
      this.seen.recorder.ok(this.process, output)
      this.seen.operations++
      this.seen.answered[this.index]!++
    }
    this.input = undefined
    this.rest()
  }

  private rest(): void {
    this.api.sleep(1 + this.api.choose(60, "think"))
  }
}
