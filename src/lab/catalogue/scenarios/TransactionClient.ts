/**
 * Clients of a key-value store whose requests are transactions over the same few keys. Their observations must be those
 * of transactions that were executed one after the other, in an order that agrees with time.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import type { Compare, Done, Operation, Transacted, Transaction } from "../../../protocols/key-value/Transaction.js"
import type { Request } from "../../../protocols/replication/Types.js"
import type { Recorder } from "../../consistency/History.js"
import { makeRecorder } from "../../consistency/History.js"
import * as Linearizability from "../../consistency/Linearizability.js"
import type { Specification } from "../../consistency/Specification.js"
import type { Client, ClientApi } from "../../simulation/Scenario.js"
import type { Replicated } from "./KeyValueClients.js"

/** Other clients do not use these keys. */
const keys = ["t0", "t1", "t2"] as const

type Values = ReadonlyArray<string | null>

const placeOf = (key: string): number => keys.findIndex((known) => known === key)

/** What a client tells of a result: no revisions, because the log has entries that are no commands. */
const outputOf = (succeeded: boolean, results: ReadonlyArray<Done>): string =>
  JSON.stringify([
    succeeded,
    ...results.map((one) => one._tag === "Get" ? one.entry?.value ?? null : one._tag === "Delete" ? one.existed : true)
  ])

/** Transactions of a single client on plain values. */
const specification: Specification<Values, Transaction, string> = {
  name: "transactions",
  initial: keys.map(() => null),
  step: (state, { compare = [], failure = [], success = [] }, output) => {
    const succeeded = compare.every(({ key, target, value }) =>
      target === "value" ? state[placeOf(key)] === value : state[placeOf(key)] === null
    )
    const next = [...state]
    const results = (succeeded ? success : failure).map((one) => {
      const place = placeOf(one.key)
      const found = next[place] ?? null
      if (one._tag === "Get") return found
      next[place] = one._tag === "Put" ? one.value : null
      return one._tag === "Put" || found !== null
    })
    return output === undefined || output === JSON.stringify([succeeded, ...results]) ? next : undefined
  },
  stateKey: (state) => JSON.stringify(state),
  operationKey: (input, output) => JSON.stringify([input, output]),
  isPure: ({ failure = [], success = [] }, output) =>
    (output.startsWith("[true") ? success : failure).every(({ _tag }) => _tag === "Get")
}

/**
 * What all such clients of a run have observed.
 *
 * @since 0.2.0
 * @category models
 */
export class Observed {
  readonly recorder: Recorder<Transaction, string> = makeRecorder()

  /** Returns what is wrong with the history. */
  judge(): { readonly property: string; readonly detail: string } | undefined {
    const { verdict } = Linearizability.check(specification, this.recorder.history())
    return verdict === "consistent"
      ? undefined
      : { property: "Transactions", detail: `the history of the transactions is ${verdict}` }
  }
}

/**
 * @since 0.2.0
 * @category models
 */
export class TransactionClient implements Client<Replicated> {
  private session: number | undefined
  private sequence = 0
  private isAsking = false
  private request: Request<KeyValue.Command> = { _tag: "OpenSession" }
  private tries = 0
  private lives = 0
  private node: NodeId
  /** The value that it has seen last. It lets some comparisons succeed. */
  private seen = "0"

  constructor(
    private readonly api: ClientApi<Replicated>,
    private readonly index: number,
    private readonly observed: Observed,
    private readonly done: () => void
  ) {
    this.node = api.nodes[api.choose(api.nodes.length, "node")]!
  }

  private get process(): string {
    return `${this.index}.${this.lives}`
  }

  onWake(): void {
    if (!this.isAsking && this.session !== undefined) {
      if (this.api.isClosing()) return
      const transaction = this.next()
      const sequence = ++this.sequence
      const command: KeyValue.Command = { _tag: "Transact", key: "", ...transaction }
      this.request = { _tag: "Propose", session: this.session, sequence, lowest: sequence, command }
      this.observed.recorder.invoke(this.process, transaction)
      this.isAsking = true
      this.tries = 0
    }
    this.api.ask(this.node, this.request, 400)
  }

  private next(): Transaction {
    const { api } = this
    const key = (): string => keys[api.choose(keys.length, "key")]!
    const compared = key()
    const compare: ReadonlyArray<Compare> = api.choose(2, "target") === 0
      ? [{ key: compared, target: "value", value: this.seen }]
      : [{ key: compared, target: "version", value: 0 }]
    const value = `${this.process}.${this.sequence}`
    const operation = (): Operation => {
      const kind = api.choose(5, "operation")
      return kind === 0 ? { _tag: "Delete", key: key() } : { _tag: kind < 3 ? "Get" : "Put", key: key(), value }
    }
    const read = keys.map((one): Operation => ({ _tag: "Get", key: one }))
    return { compare, success: [operation(), operation(), { _tag: "Put", key: compared, value }], failure: read }
  }

  onReply(reply: Replicated["reply"] | undefined): void {
    switch (reply?._tag) {
      case "SessionOpened":
        this.session = reply.session
        return this.api.sleep(1)
      case "Applied":
        return this.answered(reply.result.transacted as Transacted) // it names no lease and reads little
      case "SessionExpired":
      case "SessionSuperseded":
        return this.abandon()
      default:
        if (++this.tries > 30) return this.abandon()
        this.node = this.api.nodes[this.api.choose(this.api.nodes.length, "node")]!
        this.api.sleep(10 + this.api.choose(90, "backoff"))
    }
  }

  private answered({ results, succeeded }: Transacted): void {
    this.observed.recorder.ok(this.process, outputOf(succeeded, results))
    for (const one of results) if (one._tag === "Get" && one.entry !== undefined) this.seen = one.entry.value
    this.isAsking = false
    this.done()
    this.api.sleep(1 + this.api.choose(60, "think"))
  }

  /** The outcome remains unknown, and the client continues as a new process with a new session. */
  private abandon(): void {
    if (this.isAsking) this.observed.recorder.info(this.process)
    this.lives++
    this.isAsking = false
    this.session = undefined
    this.request = { _tag: "OpenSession" }
    this.tries = 0
    this.api.sleep(10)
  }
}
