/** The latest steps of the actors that have run last at this node, and their rates. It keeps no message and no state. */
import type { HostReport, Step } from "../../../../cluster/contract/actors/data.js"
import { joinBusiest } from "../../../../cluster/contract/actors/groups.js"
import { waitOf } from "../activation/Lifecycle.js"
import type { Actor, MailboxItem } from "../activation/types.js"
import type { Feature, Host } from "../Feature.js"
import { type Address, partitionOf } from "../rows/rowKeys.js"
import { Histogram } from "../runtime/Histogram.js"
import { isTaskType } from "../schemas/taskNames.js"
import { type Result, summaryOf } from "../step/Result.js"
import type { Subject } from "../step/Subject.js"

interface Entry extends Address {
  /** Their times are monotonic. */
  readonly steps: Array<Step>
  /** Steps in a second, at the time of the last one. */
  rate: number
}

const stepsPerActor = 16
/** The actors of one generation. There are two. */
const maxActors = 2_000
const rateMillis = 5_000
const onlyPrepared = "it takes effect only if its transaction commits"

const rateOf = ({ rate, steps }: Entry, now: number): number =>
  rate * Math.exp(((steps.at(-1)?.time ?? now) - now) / rateMillis)

export class History implements Feature {
  readonly durations = new Histogram()
  private young = new Map<string, Entry>()
  private old = new Map<string, Entry>()

  constructor(private readonly host: Host) {}

  onAttempt(actor: Actor, item: MailboxItem, result: Result, millis: number, now: number): void {
    this.durations.add(millis)
    const step = summaryOf(item, result, millis, now)
    this.add(actor, actor.memory.prepared === undefined ? step : { ...step, detail: onlyPrepared })
  }

  add({ id, key, type }: Pick<Subject, "id" | "key"> & { readonly type: { readonly name: string } }, step: Step): void {
    let entry = this.young.get(key)
    if (entry === undefined) {
      entry = this.old.get(key) ?? { type: type.name, id, steps: [], rate: 0 }
      if (this.young.size >= maxActors) this.age()
      this.young.set(key, entry)
    }
    entry.rate = rateOf(entry, step.time) + 1_000 / rateMillis
    // the oldest object is used again, because the garbage collector would copy each new one twice
    entry.steps.push(entry.steps.length < stepsPerActor ? step : Object.assign(entry.steps.shift()!, step))
  }

  private isInStep(key: string): boolean {
    const { env, partitions } = this.host
    const actor = partitions.get(partitionOf(key, env.store.partitions))?.actors.get(key)
    return actor !== undefined && waitOf(actor.status) !== undefined
  }

  /** Forgets the old generation. The traffic of others does not displace the actors for which an operator will look. */
  private age(): void {
    const troubled = [...this.young].filter(([key, { steps }]) =>
      steps.at(-1)!.outcome === "crashed" || this.isInStep(key)
    )
    this.old = this.young
    this.young = new Map(troubled.slice(-maxActors / 4))
  }

  forget(key: string): void {
    this.young.delete(key)
    this.old.delete(key)
  }

  stepsOf(key: string): ReadonlyArray<Step> {
    const offset = this.host.env.time.now() - this.host.env.tasks.now()
    const { steps = [] } = this.young.get(key) ?? this.old.get(key) ?? {}
    return steps.map((step) => ({ ...step, time: Math.round(step.time + offset) })).toReversed()
  }

  busiest(): HostReport["busiest"] {
    const now = this.host.env.tasks.now()
    const actors = [...new Set([...this.old.values(), ...this.young.values()])]
      .map((entry) => ({ type: entry.type, id: entry.id, stepsPerSecond: rateOf(entry, now) }))
      .filter(({ stepsPerSecond }) => stepsPerSecond >= 0.01)
    return joinBusiest(actors.map((one) => isTaskType(this.host.env, one.type) ? { ...one, task: {} } : one))
  }
}
