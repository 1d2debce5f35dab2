/** The actors of the partitions that a node owns. It wakes them for calls and reminders, and lets them sleep. */
import * as Effect from "effect/Effect"
import { isDurable } from "../../../protocols/durable-actors/Types.js"
import { textOf } from "../errors.js"
import { Jobs } from "../jobs/Jobs.js"
import { type Claim, Keys } from "../keys/Keys.js"
import { Agenda } from "../reminders/Agenda.js"
import * as records from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { type Delivery, Epoch, type Row } from "../runtime/Epoch.js"
import type { Site } from "../runtime/Site.js"
import { Activation } from "./Activation.js"
import { removeDeadLetter } from "./deadLetters.js"

interface Partition {
  readonly epoch: Epoch
  readonly keys: Keys
  readonly actors: Map<string, Activation>
  /** When the running handlers of a handover are interrupted. */
  deadline: number
}

/** The number of expired keys that a node deletes in a second. */
const keysPerSecond = 100_000

export class Hosting {
  readonly jobs: Jobs
  readonly partitions = new Map<number, Partition>()
  /** The actors that may sleep, from the one whose last message is the oldest. */
  readonly awake = new Set<Activation>()
  /**
   * Until when each partition serves only callers. Its sends, reminders and jobs would return at once to a store that is
   * full, and each refusal would also end the deletions that wait behind them.
   */
  private readonly pauses = new Map<number, number>()
  private awakeBytes = 0
  private readonly polled = new Set<Activation>()
  private readonly reminders: Agenda<records.ReminderRow>
  private readonly expiry: Agenda<string>

  constructor(private readonly site: Site) {
    this.jobs = new Jobs(site)
    this.reminders = new Agenda(site, "reminders", records.reminderRow, (epoch, key, row, onEnd) => {
      const actor = this.wake(this.partitions.get(epoch.partition)!, row.type, row.id)
      site.counters.reminders++
      if (actor === undefined) onEnd(false)
      else actor.offer({ message: row.message, reminder: { key, row, onEnd } })
    })
    this.expiry = new Agenda(site, "expiry", records.expiryRow, (epoch, key, name, onEnd) => {
      const rows: ReadonlyArray<Row> = [
        { table: "expiry", key, value: undefined },
        { table: "keys", key: name, value: undefined }
      ]
      epoch.step(rows, [], undefined, undefined, () => onEnd(true))
    })
  }

  readonly onResize = (bytes: number): void => void (this.awakeBytes += bytes)

  open(number: number, count: number): void {
    const epoch = new Epoch(this.site, number, count)
    const partition = { epoch, keys: new Keys(epoch), actors: new Map<string, Activation>(), deadline: Infinity }
    this.partitions.set(number, partition)
    const { driver, settings, tasks } = this.site
    if (driver.overflowed.delete(number) && !this.pauses.has(number)) {
      this.pauses.set(number, tasks.now() + settings.lostAfter)
    }
    if (!this.pauses.has(number)) this.beginOwnWork(partition)
  }

  private beginOwnWork(partition: Partition): void {
    this.jobs.load(partition.epoch)
    for (const { type } of this.site.types.values()) {
      for (const id of type.declared.singletons ?? []) {
        if (partitionOf(actorKey(type.name, id), this.site.store.partitions) === partition.epoch.partition) {
          this.wake(partition, type.name, id)
        }
      }
    }
  }

  /** Returns undefined if this node has no such type. */
  private wake({ actors, epoch }: Partition, name: string, id: string): Activation | undefined {
    const { counters, settings, tasks, types } = this.site
    const key = actorKey(name, id)
    let actor = actors.get(key)
    if (actor?.problem !== undefined && actor.canSleep) {
      // `initial` or a migration may succeed this time
      this.end(actor)
      actor = undefined
    }
    if (actor === undefined) {
      const { code, type } = types.get(name) ?? {}
      if (type === undefined || code === undefined) {
        tasks.warn(`type ${name}`, `messages wait for ${JSON.stringify(name)}, which is not in DurableActors.layer`)
        return undefined
      }
      if (this.awake.size >= settings.maxAwakeActors * 1.1) this.putToSleep()
      counters.wakes++
      actors.set(key, actor = new Activation(epoch, type, code, id, key, this))
      if (type.declared.singletons?.includes(id) === true) return actor
    } else if (!this.awake.delete(actor)) return actor
    actor.lastUsed = tasks.now()
    this.awake.add(actor)
    return actor
  }

  deliver(delivery: Delivery): void {
    const partition = this.partitions.get(delivery.call.partition)
    if (partition === undefined) return
    const { epoch, keys } = partition
    if (this.pauses.has(epoch.partition) && isDurable(delivery.call.session)) {
      return epoch.decline(delivery, "Overloaded", "the store is full")
    }
    let body: records.Body
    try {
      body = records.body.decode(delivery.call.body)
    } catch (error) {
      this.site.tasks.warn("body", `a message cannot be read, and is declined: ${textOf(error)}`)
      return epoch.decline(delivery, "Unsupported", textOf(error))
    }
    if (body._tag === "Remove") return removeDeadLetter(epoch, keys, this.jobs, delivery, body)
    const { id, type } = body
    const offer = (claim?: Claim): void => {
      const actor = this.wake(partition, type, id)
      if (actor === undefined) {
        claim?.release()
        return epoch.decline(delivery, "Unsupported", `${this.site.store.node} has no actor ${JSON.stringify(type)}`)
      }
      if (body._tag === "Poll") this.polled.add(actor)
      actor.offer({ message: body._tag === "Message" ? body.message : undefined, delivery, body, claim })
    }
    if (body._tag === "Poll" || body.key === undefined) offer()
    else keys.admit(actorKey(type, id), body.key, body.message, delivery, offer)
  }

  /** Begins a handover. Messages that have not begun stay with their senders, which send them to the next owner. */
  drain(number: number): void {
    const partition = this.partitions.get(number)
    if (partition === undefined) return
    partition.epoch.isDraining = true
    partition.deadline = this.site.tasks.now() + this.site.settings.handoverTimeout
    this.handOver(partition)
  }

  private handOver({ actors, deadline, epoch }: Partition): void {
    const { driver, tasks } = this.site
    const isBusy = [...actors.values()].some((actor) => actor.isBusy) || this.jobs.isBusy(epoch)
    if (isBusy && tasks.now() < deadline) return
    driver.request({ _tag: "Drained", partition: epoch.partition, epoch: epoch.epoch })
  }

  close(number: number): void {
    const partition = this.partitions.get(number)
    if (partition === undefined) return
    this.partitions.delete(number)
    partition.epoch.close()
    this.jobs.close(partition.epoch)
    for (const actor of partition.actors.values()) this.end(actor)
    if (partition.epoch.isDraining) this.site.driver.hurry()
  }

  private end(actor: Activation): void {
    this.awake.delete(actor)
    this.polled.delete(actor)
    const rest = actor.close()
    if (rest !== undefined) this.site.tasks.run(Effect.catchAllCause(rest, Effect.logWarning))
  }

  /** Ends the actors that are idle, and then the oldest ones, until the others are within the limits. */
  private putToSleep(): void {
    const { settings: { maxAwakeActors, maxAwakeBytes, sleepAfter }, tasks } = this.site
    const idleSince = tasks.now() - sleepAfter
    let busy = 0
    for (const actor of this.awake) {
      const isCrowded = this.awake.size > maxAwakeActors || this.awakeBytes > maxAwakeBytes
      if (!isCrowded && actor.lastUsed > idleSince) return
      if (actor.canSleep) {
        this.partitions.get(actor.epoch.partition)!.actors.delete(actor.key)
        this.end(actor)
      } else {
        // it gets another turn behind the others
        this.awake.delete(actor)
        this.awake.add(actor)
        if (++busy >= Math.min(64, this.awake.size)) return
      }
    }
  }

  /** `seconds` is the interval of the ticks. */
  tick(seconds: number): void {
    const now = this.site.tasks.now()
    const partitions = [...this.partitions.values()]
    const epochs = partitions.map(({ epoch }) => epoch)
    for (const partition of partitions) if (partition.epoch.isDraining) this.handOver(partition)
    for (const actor of this.polled) {
      actor.subscribers?.expire(now)
      if (actor.canSleep) this.polled.delete(actor)
    }
    for (const [number, until] of this.pauses) {
      if (now < until) continue
      this.pauses.delete(number)
      const partition = this.partitions.get(number)
      if (partition !== undefined) this.beginOwnWork(partition)
    }
    const unpaused = epochs.filter(({ partition }) => !this.pauses.has(partition))
    this.reminders.tick(unpaused, this.site.settings.maxRemindersPerSecond * seconds)
    this.expiry.tick(epochs, keysPerSecond * seconds)
    this.putToSleep()
  }
}
