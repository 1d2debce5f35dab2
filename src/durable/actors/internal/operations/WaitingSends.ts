/**
 * The sends of this node's actors that have waited for long. The sender knows their ages and their order, but only the owner of
 * the receiver knows why it does not take one. So this node asks those owners, as long as it has such sends.
 */
import type { WaitingSend } from "../../../../cluster/contract/actors/data.js"
import { isHost } from "../../../../protocols/durable-actors/Imports.js"
import { type Lane, nodeOf, type Pending } from "../../../../protocols/durable-actors/Types.js"
import type { Caller } from "../calls/Caller.js"
import type { Host } from "../Feature.js"
import type { Epoch } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import * as records from "../rows/records.js"
import { actorKey, addressOf } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import { tagOfSend } from "../step/Outbox.js"
import { readable } from "../stores/listings.js"
import { answerKey, encodeQuestions, type Explanation, explanationOf, type Question } from "./receivers.js"
import { listLength } from "./values.js"

/** A send is reported at this age. A failover and a burst of a few seconds stay below it. */
const waitingMillis = 10_000
/** Its receiver is asked from this age on, so that the reason is known when the send is first reported. */
const askedMillis = 3_000
const answerMillis = 2_000

interface Found {
  readonly lane: Lane<Uint8Array>
  readonly sequence: number
  readonly call: Pending<Uint8Array>
  readonly millis: number
  readonly isPaused: boolean
  /** True if an earlier send between the same actors has not been handled. */
  readonly isBehind: boolean
}

export interface SendsSummary {
  /** The number and the greatest age of the sends that wait, except those for paused actors. */
  readonly count: number
  readonly seconds: number
  readonly items: ReadonlyArray<WaitingSend>
  readonly isComplete: boolean
}

/** A short list must show the causes. So the sends that only follow another one come later, and those that may wait come last. */
const byImportance = (a: Found, b: Found): number =>
  Number(a.isPaused) - Number(b.isPaused) || Number(a.isBehind) - Number(b.isBehind) || b.millis - a.millis ||
  a.sequence - b.sequence

const questionOf = ({ call, lane, sequence }: Found): Question => [lane.session, sequence, call.to]

export class WaitingSends {
  /** The last answer of the owner of each partition. `paused` has keys of actors. */
  private readonly answers = new Map<number, Pick<Explanation, "reasons"> & { readonly paused: ReadonlySet<string> }>()
  private readonly asking = new Set<number>()
  /** The reasons that the last owner of the sender has stored, by `partition/number`. */
  private readonly inherited = new PerEpoch(() => new Map<string, string>())

  constructor(private readonly host: Host, private readonly caller: Caller) {}

  private *olderThan(age: number, source?: number): Iterable<Found> {
    const { env: { tasks }, outbox, partitions } = this.host
    const now = tasks.now()
    for (const { lane, sequence, call, since } of outbox.sentBefore(now - age, source)) {
      const isPaused = partitions.get(lane.partition)?.epoch.pauses.has(call.to) ??
        this.answers.get(lane.partition)?.paused.has(call.to) ?? false
      yield { lane, sequence, call, millis: now - since, isPaused, isBehind: lane.calls.has(String(call.after)) }
    }
  }

  /** Returns the most important sends. An outbox can hold far too many to sort them all. */
  private select(all: Iterable<Found>, visit: (one: Found) => void): ReadonlyArray<Found> {
    let best: Array<Found> = []
    for (const one of all) {
      visit(one)
      if (best.push(one) >= 20 * listLength) best = best.sort(byImportance).slice(0, listLength)
    }
    return best.sort(byImportance).slice(0, listLength)
  }

  summary(): SendsSummary {
    let [all, count, millis] = [0, 0, 0]
    const selected = this.select(this.olderThan(waitingMillis), (one) => {
      all++
      if (one.isPaused) return
      count++
      millis = Math.max(millis, one.millis)
    })
    const items = selected.map((one) => this.describe(one))
    return { count, seconds: millis / 1_000, items, isComplete: all === items.length }
  }

  /** Returns the waiting sends of the actors of one partition, for its next owner. */
  toNote({ env: { time }, partition }: Epoch): records.TroublesNote["sends"] {
    return this.select(this.olderThan(waitingMillis, partition), () => {}).filter(({ isPaused }) => !isPaused).map(
      (one) => {
        const { reason, seconds } = this.describe(one)
        return { partition: one.lane.partition, sequence: one.sequence, reason, firstAt: time.now() - 1_000 * seconds }
      }
    )
  }

  /** Nothing has to expire here, because a send is listed only while it is in the outbox. */
  inherit(epoch: Epoch, sends: records.TroublesNote["sends"]): void {
    const [now, today] = [epoch.env.tasks.now(), epoch.env.time.now()]
    for (const { partition, reason, sequence } of sends) {
      this.inherited.of(epoch).set(`${partition}/${sequence}`, reason)
    }
    // each had waited long enough to be listed, whatever the clock of this host says
    const aged = sends.map((one) => ({ ...one, since: now - Math.max(waitingMillis, today - one.firstAt) }))
    this.host.outbox.backdate(epoch.partition, aged)
  }

  private describe(found: Found): WaitingSend {
    const { call, isBehind, isPaused, lane: { partition, session, source }, millis, sequence } = found
    const local = this.host.partitions.get(partition)
    const { reasons } = (local ? explanationOf(local, [questionOf(found)], 1) : this.answers.get(partition)) ?? {}
    const answer = reasons?.[answerKey(session, sequence)]
    const [body] = readable(() => records.body.decode(call.body))
    const to = body?._tag === "Message" ? { type: body.type, id: body.id } : addressOf(call.to)
    const sender = this.answers.has(partition) ? undefined : this.host.partitions.get(source)
    const inherited = sender && this.inherited.of(sender.epoch).get(`${partition}/${sequence}`)
    const reason = isPaused
      ? `an operator has paused ${nameOf(to.type, to.id)}`
      : isBehind
      ? "it waits behind an earlier send between the same actors"
      : this.obstacleTo(partition) ?? answer?.reason ?? inherited ?? this.silenceOf(partition)
    return {
      key: `send/${source}/${partition}/${sequence}`,
      from: addressOf(call.from),
      to,
      tag: tagOfSend(call.body),
      // the receiver has seen it for longer if its sender has moved
      seconds: Math.max(millis / 1_000, answer?.seconds ?? 0),
      reason,
      isPaused
    }
  }

  /** Returns why nothing gets through to a partition. */
  private obstacleTo(partition: number): string | undefined {
    const { driver: { endpoint, state: { routes } }, store } = this.host.env
    const { owner } = routes[partition]!
    if (!isHost(owner)) return "no host owns the partition of its receiver"
    const node = nodeOf(owner)
    if (node === store.node || endpoint?.reachable(node) === true) return undefined
    return `${node} owns its receiver, and cannot be reached`
  }

  private silenceOf(partition: number): string {
    const node = nodeOf(this.host.env.driver.state.routes[partition]!.owner)
    return `${node} owns its receiver, and has not given a reason`
  }

  /** Asks the other owners about the sends that `summary` will list. Call it every few seconds. */
  inquire(): void {
    const { env: { driver, settings, tasks }, partitions } = this.host
    // each partition with an old send is asked, also without a question, because its pauses decide what counts as waiting
    const questions = new Map<number, Array<Question>>()
    const selected = this.select(this.olderThan(askedMillis), ({ lane: { partition } }) => {
      if (!partitions.has(partition) && !questions.has(partition)) questions.set(partition, [])
    })
    for (const one of selected) questions.get(one.lane.partition)?.push(questionOf(one))
    for (const partition of this.answers.keys()) if (!questions.has(partition)) this.answers.delete(partition)
    for (const [partition, list] of questions) {
      if (this.obstacleTo(partition) !== undefined || driver.isStopping || this.asking.has(partition)) continue
      const target = encodeQuestions(list, settings.maxStepBytes / 2)
      const request = { _tag: "Operate", action: "report", type: "", id: "", by: "", target, state: undefined } as const
      this.asking.add(partition)
      tasks.run(this.caller.send({ partition, body: records.body.encode(request), timeout: answerMillis }), (exit) => {
        this.asking.delete(partition)
        // without an answer the last one stays, so that a failover does not turn a pause into a problem
        if (exit._tag === "Failure" || exit.value._tag !== "Report") return
        const answer: Explanation = JSON.parse(exit.value.json)
        const paused = new Set(answer.paused.map(({ id, type }) => actorKey(type, id)))
        this.answers.set(partition, { paused, reasons: answer.reasons })
      })
    }
  }
}
