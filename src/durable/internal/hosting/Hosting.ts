/** The actors of the partitions that a node owns. It wakes them for calls and reminders, and lets them sleep. */
import * as Effect from "effect/Effect"
import { isDurable, type Outgoing, type Pending } from "../../../protocols/durable-actors/Types.js"
import type { Caller } from "../calls/Caller.js"
import { noteDelivery } from "../calls/Origin.js"
import { Collector } from "../collections/Collector.js"
import { RowCache } from "../collections/RowCache.js"
import { Conversions } from "../deploys/Conversions.js"
import { Discards } from "../deploys/Discards.js"
import { invariant, textOf } from "../errors.js"
import type { Subscribers } from "../events/Subscribers.js"
import { Build } from "../indexes/Build.js"
import { Jobs } from "../jobs/Jobs.js"
import { Keys, type Reservation } from "../keys/Keys.js"
import { RowLocks } from "../keys/RowLocks.js"
import { SpentKeys } from "../keys/SpentKeys.js"
import type { Figures } from "../metrics.js"
import { History } from "../operations/History.js"
import { Operations } from "../operations/Operations.js"
import { Reminders } from "../reminders/Reminders.js"
import * as records from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { DueRows } from "../runtime/DueRows.js"
import type { Environment } from "../runtime/Environment.js"
import { type Delivery, Epoch, type Observer, type Row, type Send } from "../runtime/Epoch.js"
import { cached } from "../schemas/manifests.js"
import { chargeOfSend, Outbox } from "../steps/Outbox.js"
import { Activation, type ActorServices } from "./Activation.js"
import { removeDeadLetter } from "./deadLetters.js"
import type { TaskItem } from "./MailboxItem.js"
import { Quarantine } from "./Quarantine.js"
import { Recency } from "./Recency.js"
import { Stops } from "./Stops.js"

interface Partition {
  readonly epoch: Epoch
  readonly locks: RowLocks
  readonly keys: Keys
  readonly discards: Discards
  readonly collector: Collector
  readonly reminders: Reminders
  readonly singletons: ReadonlyArray<readonly [type: string, id: string]>
  readonly actors: Map<string, Activation>
  /** When a handover no longer waits for handlers and finalizers. */
  deadline: number
  hasBuilds: boolean
}

/** The number of expired keys that a node deletes in a second. */
const keysPerSecond = 100_000
const maxAgeLagMillis = 60_000
/** A mailbox up to this length is searched for late calls at each tick. */
const shortMailbox = 256
/** A singleton that cannot start tries again after this time. */
const singletonRetryMillis = 5_000

export class Hosting implements ActorServices, Observer {
  readonly cache: RowCache
  readonly history: History
  readonly operations: Operations
  readonly jobs: Jobs
  readonly outbox: Outbox
  readonly quarantine: Quarantine
  readonly spentKeys: SpentKeys
  readonly partitions = new Map<number, Partition>()
  readonly backlogged = new Set<Activation>()
  /** The actors that may sleep, from the one whose last message is the oldest. */
  private readonly awake = new Recency<Activation>()
  private awakeBytes = 0
  private retriedAt = 0
  private agedAt = 0
  readonly subscribers = new Map<string, Subscribers>()
  readonly stops: Stops
  private readonly conversions: Conversions
  readonly reminders: DueRows
  private readonly expiry: DueRows
  private readonly collectorTurns = Effect.unsafeMakeSemaphore(2)
  private readonly buildTurns = new Map<string, Effect.Semaphore>()

  constructor(private readonly env: Environment, caller: Caller, figures: () => Figures) {
    this.history = new History(
      env,
      (key) => this.partitions.get(partitionOf(key, env.store.partitions))?.actors.get(key)?.wait !== undefined
    )
    this.operations = new Operations(
      env,
      this,
      () => ({ figures: figures(), callSeconds: caller.durations.snapshot() })
    )
    this.cache = new RowCache(Math.min(env.settings.maxAwakeBytes / 2, 2 ** 30))
    this.outbox = new Outbox(env)
    this.quarantine = new Quarantine(env)
    this.spentKeys = new SpentKeys(env, caller)
    this.jobs = new Jobs(env, this)
    this.conversions = new Conversions(env)
    this.stops = new Stops(env, ({ partition }) => this.handOver(this.partitions.get(partition)))
    this.reminders = new DueRows(env, env.settings.maxRemindersPerSecond)
    this.expiry = new DueRows(env, keysPerSecond)
  }

  readonly onResize = (bytes: number): void => void (this.awakeBytes += bytes)

  collectorOf(partition: number): Collector {
    return this.partitions.get(partition)!.collector
  }

  onSend(epoch: Epoch, send: Send): void {
    this.outbox.count(epoch, chargeOfSend(send), 1)
  }

  onDelivered(number: number, call: Pending<Uint8Array>): void {
    const epoch = this.partitions.get(number)?.epoch
    if (epoch === undefined) return
    this.outbox.count(epoch, chargeOfSend(call), -1)
    noteDelivery(epoch)
  }

  onReminder({ partition }: Epoch, key: string): void {
    this.partitions.get(partition)!.reminders.expect(key)
  }

  onDueRow({ partition }: Epoch, { key, table }: Row): void {
    const { keys, reminders } = this.partitions.get(partition)!
    ;(table === "expiry" ? keys : reminders).add(key)
  }

  open(number: number, count: number, sends: ReadonlyArray<Outgoing<Uint8Array>>): void {
    const { env } = this
    invariant(!this.partitions.has(number), "a partition has one epoch at a time")
    const { jobs, ...inheritance } = env.driver.link.inherit(number)
    const epoch = new Epoch(env, this, number, count, inheritance)
    const locks = new RowLocks(epoch)
    this.quarantine.open(epoch)
    this.outbox.open(epoch, sends)
    const reminders = new Reminders(epoch, this.reminders, (item) => {
      const actor = this.wake(epoch, item.row.type, item.row.id)
      if (actor === undefined) item.onEnd(false)
      else actor.offer(item)
    })
    const keys = new Keys(epoch, locks, this.expiry)
    const discards = new Discards(epoch, this.jobs, (type, id, item) => this.offerTask(epoch, type, id, item))
    const singletons = [...env.types.values()]
      .flatMap(({ type: { declared, name } }) => (declared.singletons ?? []).map((id) => [name, id] as const))
      .filter(([type, id]) => partitionOf(actorKey(type, id), env.store.partitions) === number)
    this.partitions.set(number, {
      epoch,
      locks,
      keys,
      discards,
      collector: new Collector(epoch, this.collectorTurns),
      reminders,
      singletons,
      actors: new Map(),
      deadline: Infinity,
      hasBuilds: false
    })
    this.startBuilds(this.partitions.get(number)!)
    reminders.pullBack()
    this.jobs.open(epoch, jobs)
    this.operations.open(epoch)
    for (const [type, id] of singletons) this.wake(epoch, type, id)?.call()
  }

  private startBuilds(partition: Partition): void {
    const { epoch } = partition
    if (partition.hasBuilds || !epoch.isUpgraded) return
    partition.hasBuilds = true
    for (const [name, { type }] of this.env.types) {
      const turns = cached(this.buildTurns, name, () => Effect.unsafeMakeSemaphore(2))
      new Build({ epoch, turns, offer: (id, item) => this.offerTask(epoch, name, id, item) }, type).start()
    }
  }

  /** Returns undefined if the epoch drains or has ended. An actor of a type that this node lacks only ends stored messages. */
  wake(epoch: Epoch, name: string, id: string): Activation | undefined {
    const { counters, settings, tasks, types, unknown } = this.env
    if (epoch.status !== "serving") return undefined
    const { actors } = this.partitions.get(epoch.partition)! // an open epoch has its partition
    const key = actorKey(name, id)
    let actor = actors.get(key)
    if (actor?.problem !== undefined && actor.canSleep) {
      // `initial` or a migration may succeed this time
      this.stop(actor)
      actor = undefined
    }
    if (actor === undefined) {
      const [type, code] = [unknown.typeOf(name), types.get(name)?.code ?? { handlers: {}, jobs: {} }]
      if (this.awake.size >= settings.maxAwakeActors * 1.1) this.putToSleep()
      counters.wakes++
      actors.set(key, actor = new Activation({ epoch, type, id, key }, code, this))
      this.stops.start(actor)
      if (type.declared.singletons?.includes(id) === true) return actor
    } else if (!this.awake.delete(actor)) return actor
    actor.lastUsed = tasks.now()
    this.awake.add(actor)
    return actor
  }

  private offerTask(epoch: Epoch, type: string, id: string, item: TaskItem): void {
    const actor = this.wake(epoch, type, id)
    if (actor === undefined) item.onEnd?.("its partition moves")
    else actor.offer(item)
  }

  deliver(delivery: Delivery): void {
    const partition = this.partitions.get(delivery.call.partition)
    if (partition === undefined) return
    const { discards, epoch, keys, locks } = partition
    let body: records.Body
    try {
      body = records.body.decode(delivery.call.body)
    } catch (error) {
      this.env.tasks.warn("body", `a message cannot be read, and is declined: ${textOf(error)}`)
      return epoch.decline(delivery, "Unsupported", textOf(error))
    }
    if (body._tag === "Remove") return removeDeadLetter({ epoch, locks, services: this }, delivery, body)
    if (body._tag === "Forget") return keys.forget(body.rows, delivery)
    if (body._tag === "Discard") {
      return discards.discard(delivery, body, partition.actors.get(actorKey(body.type, body.id)))
    }
    if (body._tag === "Operate") return this.operations.perform(partition, delivery, body)
    const { store, tasks, types, unknown } = this.env
    const isSend = isDurable(delivery.call.session)
    if (isSend && discards.skips(delivery)) return
    if (!isSend && !types.has(body.type)) {
      const detail = `${store.node} has no actor ${JSON.stringify(body.type)} in DurableActors.layer`
      tasks.warn(`type ${body.type}`, `calls wait for another host, because ${detail}`)
      return epoch.decline(delivery, "Unknown", detail)
    }
    const type = unknown.typeOf(body.type)
    // during a handover there is no actor, and the sender turns to the next owner
    const wake = (id: string) => this.wake(epoch, type.name, id)
    if (body._tag === "Poll" || body._tag === "Watch") {
      const known = body._tag === "Watch" && epoch.status === "serving"
        ? this.subscribers.get(actorKey(type.name, body.id))
        : undefined
      return (known ?? wake(body.id))?.poll({ delivery, body })
    }
    const { id, key, message } = body
    const { blocked, timeout = Infinity } = delivery.call
    if (isSend) return wake(id)?.offer({ _tag: "Send", message, delivery, body })
    const arrivedAt = tasks.now()
    const deadline = arrivedAt + timeout
    const offer = (reservation?: Reservation): void =>
      wake(id)?.offer({ _tag: "Call", message, delivery, body, reservation, arrivedAt, deadline, blocked })
    if (key === undefined) return offer()
    const call = { type, actorKey: actorKey(type.name, id), key, message, delivery, deadline, isAsk: body.isAsk }
    // the state and the key then share one call of the store. Only a new key lets `onWake` run
    const early = partition.actors.has(call.actorKey) ? undefined : wake(id)
    keys.admit(call, offer, () => {
      if (early?.status === "Loading" && early.canSleep && !early.isCalled) this.stop(early)
      epoch.decline(delivery, "Overloaded", "its key could not be read before the deadline")
    })
  }

  /** Another attempt of a call has arrived, which names the steps that wait for it now. */
  onRepeat(call: Delivery["call"]): void {
    const body = records.body.decode(call.body)
    if (body._tag !== "Message") return
    this.partitions.get(call.partition)?.actors.get(actorKey(body.type, body.id))?.mailbox.update(call)
  }

  /** Begins a handover. Messages that have not begun stay with their senders, which send them to the next owner. */
  drain(number: number): void {
    const partition = this.partitions.get(number)
    if (partition === undefined) return
    partition.epoch.status = "draining"
    partition.deadline = this.env.tasks.now() + this.env.settings.handoverTimeout
    this.storeAge(partition)
    this.quarantine.drain(partition.epoch)
    this.handOver(partition)
  }

  /** Stops each actor whose handler has ended. The partition moves when their finalizers have ended too. */
  private handOver(partition: Partition | undefined): void {
    if (partition?.epoch.status !== "draining") return
    const { actors, deadline, epoch } = partition
    const { driver, tasks } = this.env
    for (const actor of actors.values()) if (!actor.isRunning) this.stop(actor)
    const isBusy = actors.size > 0 || this.stops.hasAny(epoch) || this.jobs.isBusy(epoch)
    if (!isBusy || tasks.now() >= deadline) {
      driver.request({ _tag: "Drained", partition: epoch.partition, epoch: epoch.epoch })
    }
  }

  close(number: number): void {
    const partition = this.partitions.get(number)
    if (partition === undefined) return
    const wasDraining = partition.epoch.status === "draining"
    partition.epoch.close()
    for (const actor of partition.actors.values()) this.stop(actor)
    for (const [key, { epoch }] of this.subscribers) if (!epoch.isOpen) this.subscribers.delete(key)
    this.partitions.delete(number)
    if (wasDraining) this.env.driver.hurry()
  }

  stop(actor: Activation): void {
    this.partitions.get(actor.epoch.partition)!.actors.delete(actor.key)
    this.awake.delete(actor)
    this.subscribers.get(actor.key)?.onSleep()
    this.backlogged.delete(actor)
    this.stops.stop(actor)
  }

  /**
   * Stops the actors that are idle, and then the oldest ones, until the others are within the limits. Returns the time until
   * the next one is idle.
   */
  private putToSleep(): number {
    const { settings: { maxAwakeActors, maxAwakeBytes, sleepAfter }, tasks } = this.env
    const now = tasks.now()
    let busy = 0
    for (let actor = this.awake.oldest; actor !== undefined; actor = this.awake.oldest) {
      const isCrowded = this.awake.size > maxAwakeActors || this.awakeBytes + this.cache.bytes > maxAwakeBytes
      if (!isCrowded && actor.lastUsed + sleepAfter > now) return actor.lastUsed + sleepAfter - now
      if (actor.canSleep && this.subscribers.get(actor.key)?.keepsAwake !== true) this.stop(actor)
      else {
        // it gets another turn behind the others
        this.awake.delete(actor)
        this.awake.add(actor)
        if (++busy >= Math.min(64, this.awake.size)) return isCrowded ? 0 : sleepAfter
      }
    }
    return Infinity
  }

  /** Does what is due. Returns the time until something else is. */
  tick(): number {
    const now = this.env.tasks.now()
    this.shed(shortMailbox)
    let isBusy = this.backlogged.size + this.subscribers.size > 0
    for (const partition of this.partitions.values()) {
      isBusy ||= partition.epoch.status === "draining"
      this.handOver(partition)
    }
    for (const [key, subscribers] of this.subscribers) {
      subscribers.expire(now)
      if (subscribers.isUnused(now)) this.subscribers.delete(key)
    }
    const due = this.env.time.isSettled ? Math.min(this.reminders.tick(), this.expiry.tick()) : 0
    return Math.min(isBusy ? 0 : due, this.putToSleep(), this.spentKeys.tick())
  }

  private shed(maxLength: number): void {
    const { tasks } = this.env
    for (const actor of this.backlogged) {
      if (actor.mailbox.calls === 0) this.backlogged.delete(actor)
      else if (actor.mailbox.length <= maxLength) tasks.guard(() => actor.mailbox.shed(tasks.now()), actor)
    }
  }

  /** Does what is needed only at each heartbeat. */
  beat(): void {
    const { settings: { keyLifetime }, tasks } = this.env
    this.shed(Infinity)
    const isRetry = tasks.now() - this.retriedAt >= singletonRetryMillis
    if (isRetry) this.retriedAt = tasks.now()
    // the ages of all partitions share one commit
    const isAgeDue = tasks.now() - this.agedAt >= Math.min(Math.max(1_000, keyLifetime / 16), maxAgeLagMillis)
    if (isAgeDue) this.agedAt = tasks.now()
    for (const partition of this.partitions.values()) {
      const { epoch, locks, singletons } = partition
      this.startBuilds(partition)
      this.conversions.follow(
        { epoch, locks, jobs: this.jobs },
        ({ name }) => (id, item) => this.offerTask(epoch, name, id, item)
      )
      if (isAgeDue && epoch.status === "serving") this.storeAge(partition)
      for (const [type, id] of isRetry ? singletons : []) this.wake(epoch, type, id)?.call()
    }
  }

  /** Stores the age of a partition while keys or jobs wait for it. A crash then puts them off by a minute at most. */
  private storeAge({ epoch, keys }: Partition): void {
    if (epoch.isUpgraded && (keys.hasAny || this.jobs.hasDelays(epoch))) epoch.storeClock(0)
  }

  pullBackReminders(): void {
    for (const { reminders } of this.partitions.values()) reminders.pullBack()
  }
}
