/** The partitions that a node owns. It passes what arrives to activations and features, and starts and stops actors. */
import { isDurable, type Outgoing, type Pending } from "../../../../protocols/durable-actors/Types.js"
import * as Durations from "../../../../time/Durations.js"
import { invariant, textOf } from "../errors.js"
import type { Feature, Host, Partition } from "../Feature.js"
import type { Environment } from "../partition/Environment.js"
import { type Delivery, Epoch } from "../partition/Epoch.js"
import { RowLocks } from "../partition/RowLocks.js"
import * as records from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { CallBytes } from "../runtime/CallBytes.js"
import { noteDelivery } from "../step/gate.js"
import { chargeOfSend, Outbox } from "../step/Outbox.js"
import { Activation, type ActorServices } from "./Activation.js"
import { Awake } from "./Awake.js"
import { CallItem } from "./CallItem.js"
import type { Mover, Moving } from "./Handover.js"
import { Handovers } from "./Handovers.js"
import { ProbeItem } from "./ProbeItem.js"
import { SendItem } from "./SendItem.js"
import { Stops } from "./Stops.js"
import type { Actor, MailboxItem } from "./types.js"

interface Owned extends Partition {
  readonly actors: Map<string, Activation>
  readonly singletons: ReadonlyArray<readonly [type: string, id: string]>
}

/** The stored age of a partition is at most this far behind. A crash puts delays that depend on it off by as much. */
const maxAgeLagMillis = 60_000
/** A mailbox up to this length is searched for late calls at each tick, and a longer one at each heartbeat. */
const shortMailbox = 256
/** The polls of `needsEpoch` double up to this, and so take about a second in all. */
const maxDrainPollMillis = 512
/** A singleton that cannot start tries again after this time. */
const singletonRetryMillis = 5_000

export class Hosting<Features extends Record<string, Feature> = Record<string, Feature>>
  implements ActorServices, Host, Mover
{
  readonly partitions = new Map<number, Owned>()
  readonly backlogged = new Set<Activation>()
  readonly outbox: Outbox
  readonly callBytes: CallBytes
  readonly stops: Stops
  readonly handovers = new Handovers(this)
  readonly named: Features
  readonly features: ReadonlyArray<Feature>
  private readonly awake: Awake
  private retriedAt = 0
  private agedAt = 0

  constructor(readonly env: Environment, featuresOf: (host: Host) => Features) {
    this.outbox = new Outbox(env)
    this.callBytes = new CallBytes(env.settings)
    this.awake = new Awake(env, (actor) => this.stop(actor))
    this.stops = new Stops(env, (epoch) => this.handovers.poke(epoch))
    this.named = featuresOf(this)
    this.features = Object.values(this.named)
  }

  readonly onResize = (bytes: number): void => void (this.awake.bytes += bytes)

  // ---- Partitions

  /** This node has become the owner of a partition. `sends` are those that earlier owners have left in its outbox. */
  open(number: number, fencingToken: number, sends: ReadonlyArray<Outgoing<Uint8Array>>): void {
    const { env, outbox } = this
    invariant(!this.partitions.has(number), "a partition has one epoch at a time")
    const epoch: Epoch = new Epoch(env, number, fencingToken, env.driver.link.inherit(number), (send) => {
      outbox.count(epoch, chargeOfSend(send), 1)
    })
    const singletons = [...env.types.values()]
      .flatMap(({ type: { declared, name } }) => (declared.singletons ?? []).map((id) => [name, id] as const))
      .filter(([type, id]) => partitionOf(actorKey(type, id), env.store.partitions) === number)
    const partition: Owned = { epoch, locks: new RowLocks(epoch), actors: new Map(), singletons }
    this.partitions.set(number, partition)
    outbox.open(epoch, sends)
    for (const feature of this.features) feature.open?.(partition)
    this.wakeSingletons(partition)
  }

  /** Begins a handover. */
  drain(number: number): void {
    const partition = this.partitions.get(number)
    if (partition !== undefined) this.handovers.begin(partition)
  }

  /** Ends a handover. Messages that have not begun stay with their senders, which send them to the next owner. */
  move(partition: Moving): void {
    const { actors, epoch } = partition
    epoch.status = "draining"
    this.storeAge(epoch)
    for (const feature of this.features) feature.drain?.(partition)
    for (const actor of actors.values()) this.stop(actor)
    this.giveUp(epoch, 1)
  }

  private giveUp(epoch: Epoch, millis: number): void {
    const { driver, tasks } = this.env
    const isNeeded = millis <= tasks.mode.pace(maxDrainPollMillis) && driver.hasSuccessor &&
      this.features.some((feature) => feature.needsEpoch?.(epoch))
    if (isNeeded) epoch.run(Durations.sleep(millis), () => this.giveUp(epoch, 2 * millis))
    else driver.request({ _tag: "Drained", partition: epoch.partition, epoch: epoch.epoch })
  }

  close(number: number): void {
    const partition = this.partitions.get(number)
    if (partition === undefined) return
    const wasDraining = partition.epoch.status === "draining"
    partition.epoch.close()
    for (const actor of partition.actors.values()) if (this.env.controls?.isStranded(actor) !== true) this.stop(actor)
    this.partitions.delete(number)
    if (wasDraining) this.env.driver.hurry()
  }

  private storeAge(epoch: Epoch): void {
    if (this.features.some((feature) => feature.needsAge?.(epoch))) epoch.storeClock(0)
  }

  // ---- What arrives

  deliver(delivery: Delivery): void {
    const partition = this.partitions.get(delivery.call.partition)
    if (partition === undefined) return
    const { controls } = this.env
    if (controls?.holdDelivery(partition.epoch, delivery, () => this.route(partition, delivery)) === true) return
    this.route(partition, delivery)
  }

  private route(partition: Owned, delivery: Delivery): void {
    const { epoch } = partition
    let body: records.Body
    try {
      body = records.body.decode(delivery.call.body)
    } catch (error) {
      this.env.tasks.warn("body", `a message cannot be read, and is declined: ${textOf(error)}`)
      return epoch.decline(delivery, "Unsupported", textOf(error))
    }
    const { holder } = delivery.call
    if (holder !== undefined && this.features.some((one) => one.receiveFenced?.(epoch, delivery, body, holder))) return
    if (body._tag !== "Message") {
      const { _tag } = body
      const handler = this.features.find(({ requests }) => requests?.[_tag])?.requests![_tag]
      invariant(handler !== undefined, "each request has a feature")
      return handler(partition, delivery, body as never) // it was found by the tag of this body
    }
    const isSend = isDurable(delivery.call.session)
    if (!isSend && !this.requireType(epoch, delivery, body.type)) return
    if (body.isProbe === true) return this.probe(partition, delivery, body)
    const item = isSend ? new SendItem(epoch, delivery, body) : new CallItem(epoch, delivery, body)
    for (const feature of this.features) if (feature.receive?.(partition, item) === true) return
    this.offer(epoch, body.type, body.id, item)
  }

  /** A probe does not count as a use of its actor, and one that it loads displaces no other. */
  private probe({ actors, epoch }: Owned, delivery: Delivery, body: records.BodyOf<"Message">): void {
    const present = actors.get(actorKey(body.type, body.id))
    const actor = present ?? this.wake(epoch, body.type, body.id)
    if (actor === undefined) return
    if (present === undefined) this.awake.retire(actor)
    actor.offer(new ProbeItem(epoch, delivery, body, () => this.awake.release(actor)))
  }

  requireType(epoch: Epoch, delivery: Delivery, type: string): boolean {
    const { store, tasks, types } = this.env
    if (types.has(type)) return true
    const detail = `${store.node} has no actor ${JSON.stringify(type)} in DurableActors.layer`
    tasks.warn(`type ${type}`, `calls wait for another host, because ${detail}`)
    epoch.decline(delivery, "Unknown", detail)
    return false
  }

  /** Another attempt of a call has arrived, which names the steps that wait for it now. */
  onRepeat(call: Delivery["call"]): void {
    const body = records.body.decode(call.body)
    if (body._tag !== "Message") return
    this.partitions.get(call.partition)?.actors.get(actorKey(body.type, body.id))?.mailbox.update(call)
  }

  /** A send of one of this node's actors has been handled. */
  onDelivered(number: number, call: Pending<Uint8Array>): void {
    const epoch = this.partitions.get(number)?.epoch
    if (epoch === undefined) return
    this.outbox.count(epoch, chargeOfSend(call), -1)
    noteDelivery(epoch)
  }

  // ---- Activations

  offer(epoch: Epoch, type: string, id: string, item: MailboxItem, key?: string): void {
    const actor = this.wake(epoch, type, id, key)
    if (actor !== undefined) actor.offer(item)
    // an item with a delivery needs no answer, because its sender turns to the next owner by itself
    else if (item.delivery === undefined) item.onDeclined("Overloaded", "its partition moves")
  }

  /** An actor of a type that this node lacks is loaded too, so that operators can end its stored messages. */
  wake(epoch: Epoch, name: string, id: string, key = actorKey(name, id)): Activation | undefined {
    const { counters, types, unknown } = this.env
    if (epoch.status !== "serving") return undefined
    const { actors } = this.partitions.get(epoch.partition)! // an open epoch has its partition
    const present = actors.get(key)
    // `initial` or a migration may succeed in a new activation
    if (present?.problem !== undefined && present.canSleep) this.stop(present)
    else if (present !== undefined) {
      this.awake.touch(present)
      return present
    }
    const type = unknown.typeOf(name)
    const actor = new Activation({ epoch, type, id, key }, types.get(name)?.code ?? { handlers: {}, jobs: {} }, this)
    counters.wakes++
    if (type.declared.singletons?.includes(id) !== true) this.awake.add(actor)
    actors.set(key, actor)
    this.stops.start(actor)
    return actor
  }

  /** Says that an actor expects no further message. */
  retire(epoch: Epoch, key: string): void {
    const actor = this.partitions.get(epoch.partition)?.actors.get(key)
    if (actor !== undefined) this.awake.retire(actor)
  }

  private wakeSingletons({ epoch, singletons }: Owned): void {
    for (const [type, id] of singletons) this.wake(epoch, type, id)?.wake()
  }

  stop(given: Actor): void {
    const { actors } = this.partitions.get(given.epoch.partition)!
    const actor = actors.get(given.key)
    invariant(actor === given, "an activation stops once")
    invariant(
      actor.epoch.status !== "serving" || actor.canSleep,
      "an actor sleeps only with no message and no open commit"
    )
    this.unload(actor)
  }

  restart(actor: Activation): void {
    const { current, epoch, id, mailbox, status, type } = actor
    // an item that waits for its attempt has left the mailbox, and no later one may pass it
    if (status._tag === "Waiting") mailbox.putFirst(current!)
    // the next activation has its own `onWake`
    const items = mailbox.extract(({ source }) => source !== "wake")
    this.unload(actor)
    for (const item of items) this.offer(epoch, type.name, id, item)
  }

  private unload(actor: Activation): void {
    this.partitions.get(actor.epoch.partition)!.actors.delete(actor.key)
    this.awake.delete(actor)
    this.backlogged.delete(actor)
    this.stops.stop(actor)
  }

  // ---- Time

  /** Does what is due. Returns the milliseconds until something else is. */
  tick(): number {
    this.shed(shortMailbox)
    let rest = this.backlogged.size > 0 ? 0 : Infinity
    for (const feature of this.features) rest = Math.min(rest, feature.tick?.() ?? Infinity)
    return Math.min(rest, this.awake.putToSleep())
  }

  private shed(maxLength: number): void {
    const { tasks } = this.env
    for (const actor of this.backlogged) {
      if (actor.mailbox.calls === 0) this.backlogged.delete(actor)
      else if (actor.mailbox.length <= maxLength) tasks.guard(() => actor.mailbox.shed(tasks.now()), actor)
    }
  }

  heartbeat(): void {
    const { settings: { keyLifetime }, tasks } = this.env
    const now = tasks.now()
    this.shed(Infinity)
    const isRetry = now - this.retriedAt >= singletonRetryMillis
    if (isRetry) this.retriedAt = now
    // the ages of all partitions are stored at one heartbeat, so that they share a commit
    const isAgeDue = now - this.agedAt >= Math.min(Math.max(1_000, keyLifetime / 16), maxAgeLagMillis)
    if (isAgeDue) this.agedAt = now
    for (const partition of this.partitions.values()) {
      for (const feature of this.features) feature.heartbeat?.(partition)
      if (isAgeDue && partition.epoch.status === "serving") this.storeAge(partition.epoch)
      if (isRetry) this.wakeSingletons(partition)
    }
  }
}
