/**
 * The journal of all nodes of one run, in bounded memory. It knows what no single node does: who has sent a message, and
 * what has become of a step whose node has died.
 */
import type { JournalRecord, JournalService, StepRecord } from "../../durable/actors/internal/journal/Journal.js"
import { nameOf } from "./scenes.js"
import { changesOf, show } from "./values.js"
import { lockIn, withVerdicts } from "./verdicts.js"

interface Slot {
  record: JournalRecord
  fate: StepRecord["fate"]
  isForgotten?: boolean
}

const maxSenders = 20_000

/** Decoded values take a multiple of this. */
const weightOf = ({ record }: Slot): number => 500 + (record.bytes ?? 0)

const isSubmitted = ({ detail, outcome }: StepRecord): boolean =>
  outcome === "succeeded" || (outcome === "failed" && detail === null)

const subjectOf = (record: JournalRecord): string => nameOf(record._tag === "Note" ? record.who : record.actor)

export class Chronicle implements JournalService {
  hasSteps = false
  /** The number of records for which it had no room. */
  forgotten = 0
  private slots: Array<Slot> = []
  private weight = 0
  private readonly open = new WeakMap<StepRecord, Slot>()
  private readonly senders = new Map<string | undefined, StepRecord["actor"]>()

  /** `here` returns the running node, and the time of a clock that no fault changes. */
  constructor(
    private readonly here: () => { readonly time: number; readonly node: string | undefined },
    private readonly maxWeight = 8 * 2 ** 20
  ) {}

  /** A step stands where its handler has begun, before the steps that it has asked for. */
  readonly add: JournalService["add"] = (record, begun) => {
    const fate = record._tag === "Step" && isSubmitted(record) ? "unconfirmed" : undefined
    const slot = begun && this.open.get(begun)
    this.put(record, fate, slot?.isForgotten === true ? undefined : slot)
  }

  readonly begin = (record: StepRecord): void => this.put(record, "unfinished", undefined)

  readonly confirm = (record: StepRecord): void => {
    const slot = this.open.get(record)
    if (slot !== undefined) slot.fate = undefined
  }

  readonly sent = (id: string, from: StepRecord["actor"]): void => {
    if (this.senders.set(id, from).size > maxSenders) this.senders.delete(this.senders.keys().next().value)
  }

  /** A message takes effect once. So an unconfirmed step is lost if the store has confirmed another one for it. */
  records(): ReadonlyArray<JournalRecord> {
    const confirmed = new Map<string, StepRecord>()
    const startedJobs = new Set<string | undefined>()
    const identityOf = ({ actor, from, id, key, message }: StepRecord) =>
      `${nameOf(actor)} ${show(message)} ${key === undefined ? id : JSON.stringify([from, key])}`
    for (const { fate, record } of this.slots) {
      if (record._tag === "Job") startedJobs.add(record.key)
      if (record._tag === "Step" && fate === undefined && isSubmitted(record)) confirmed.set(identityOf(record), record)
    }
    const all = this.slots.map(({ fate, record }): JournalRecord => {
      // only a committed job starts
      if (record._tag !== "Step" || fate === undefined || record.jobs.some(({ key }) => startedJobs.has(key))) {
        return record
      }
      const other = fate === "unconfirmed" ? confirmed.get(identityOf(record)) : undefined
      // a key may have expired between two calls, but then the second one has seen the change of the first
      const isLost = other !== undefined && (other.id === record.id ||
        (changesOf(record.before, record.after).length > 0 && changesOf(record.before, other.before).length === 0))
      return { ...record, fate: isLost ? "lost" : fate }
    })
    return withVerdicts(all)
  }

  private put(given: JournalRecord, fate: Slot["fate"], earlier: Slot | undefined): void {
    const record = this.placed(given, earlier?.record.time)
    const slot = earlier ?? { record, fate }
    if (earlier === undefined) this.slots.push(slot)
    else this.weight -= weightOf(earlier)
    this.weight += weightOf(Object.assign(slot, { record, fate }))
    if (given._tag === "Step") this.open.set(given, slot)
    this.hasSteps ||= given._tag !== "Note"
    if (this.weight > this.maxWeight) this.forget()
  }

  private placed(record: JournalRecord, beganAt: number | undefined): JournalRecord {
    const { node, time: now } = this.here()
    const time = beganAt ?? now
    if (record._tag !== "Step") return record._tag === "Job" ? { ...record, time, node } : { ...record, time }
    const reminders = record.reminders.map((one) => ({ ...one, due: one.due - record.time + time }))
    // the sender of a part is its attempt, whose name says nothing
    const from = (record.part === undefined ? this.senders.get(record.id) : undefined) ?? record.from
    return { ...record, time, node, reminders, from }
  }

  /** Half of the room stays with the latest records, and a quarter with faults and with the actors that had trouble. */
  private forget(): void {
    const { maxWeight, slots } = this
    const jobs = new Set<string>()
    const kept = new Set(slots.slice(-1))
    this.weight = weightOf(slots.at(-1)!)
    const keep = (candidates: ReadonlyArray<Slot>, share: number): void => {
      for (const slot of candidates) {
        if (kept.has(slot)) continue
        if (this.weight + weightOf(slot) > share * maxWeight) return
        this.weight += weightOf(slot)
        kept.add(slot)
      }
    }
    keep(slots.toReversed(), 0.5)
    const trouble = slots.filter((slot) => {
      const { fate, record } = slot
      if (record._tag === "Step") return record.outcome === "crashed" || (fate !== undefined && !kept.has(slot))
      if (record._tag === "Job") return record.status === "started" && jobs.size === jobs.add(record.key).size
      return record.kind === "fault" || record.kind === "dead letter" || record.isUnusual === true
    })
    const troubled = new Set(trouble.map(({ record }) => subjectOf(record)))
    keep(slots.filter(({ record }) => record._tag === "Note" && record.kind === "fault"), 0.55)
    keep(trouble, 0.6)
    keep(slots.filter(({ record }) => troubled.has(subjectOf(record))), 0.75)
    // without its verdict, a prepared step would seem to wait for one
    const locks = new Set([...kept].flatMap(({ record }) => lockIn(record) ?? []))
    keep(slots.filter(({ record }) => record._tag === "Note" && locks.has(lockIn(record) ?? "")), Infinity)
    for (const slot of slots) slot.isForgotten = !kept.has(slot)
    this.forgotten += slots.length - kept.size
    this.slots = slots.filter((slot) => kept.has(slot))
  }
}
