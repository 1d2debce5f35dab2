/** The latest steps of the actors that have run last at this node, and their rates. It keeps no message and no state. */
import type { HostReport, Step } from "../../../contract/actors/data.js"
import { briefOf } from "../errors.js"
import type { MailboxItem } from "../hosting/MailboxItem.js"
import type { Environment } from "../runtime/Environment.js"
import type { Result } from "../steps/Steps.js"
import type { Subject } from "../steps/Subject.js"
import { Histogram } from "./Histogram.js"
import type { Address } from "./Pauses.js"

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

const sources = { Send: "send", Reminder: "reminder", Wake: "wake", Task: "runtime" } as const

export const sourceOf = (item: MailboxItem): Step["source"] =>
  item._tag !== "Call" ? sources[item._tag] : item.body.isAsk ? "ask" : "tell"

const outcomes: Partial<Record<Result["_tag"], Step["outcome"]>> = {
  Succeeded: "succeeded",
  Failed: "failed",
  Unheard: "failed",
  Crashed: "crashed"
}

const detailOf = (result: Result): string | null => {
  if (result._tag === "Succeeded" || result._tag === "Failed") return null
  return briefOf("cause" in result ? result.cause : "detail" in result ? result.detail : result._tag)
}

export const stepOf = (item: MailboxItem, result: Result, millis: number, time: number): Step => ({
  time,
  source: sourceOf(item),
  tag: item.message!.tag,
  seconds: millis / 1_000,
  outcome: outcomes[result._tag] ?? "refused",
  detail: detailOf(result)
})

const rateOf = ({ rate, steps }: Entry, now: number): number =>
  rate * Math.exp(((steps.at(-1)?.time ?? now) - now) / rateMillis)

export class History {
  readonly durations = new Histogram()
  private young = new Map<string, Entry>()
  private old = new Map<string, Entry>()

  constructor(private readonly env: Environment, private readonly isInStep: (actorKey: string) => boolean) {}

  record(subject: Subject, item: MailboxItem, result: Result, millis: number, now: number): void {
    this.durations.add(millis)
    this.add(subject, stepOf(item, result, millis, now))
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
    const offset = this.env.time.now() - this.env.tasks.now()
    const { steps = [] } = this.young.get(key) ?? this.old.get(key) ?? {}
    return steps.map((step) => ({ ...step, time: Math.round(step.time + offset) })).toReversed()
  }

  busiest(): HostReport["busiest"] {
    const now = this.env.tasks.now()
    return [...new Set([...this.old.values(), ...this.young.values()])]
      .map((entry) => ({ type: entry.type, id: entry.id, stepsPerSecond: rateOf(entry, now) }))
      .filter(({ stepsPerSecond }) => stepsPerSecond >= 0.01)
      .sort((a, b) => b.stepsPerSecond - a.stepsPerSecond)
  }
}
