/**
 * A simulated node, which works like a production node. Inputs that arrive while it is busy form the next batch. The
 * node runs the steps of a batch one after the other, then the timers of 0 ms, and then flushes all their frames
 * together. A crash loses the state and every frame that is not on the disk.
 *
 * @internal
 */
import type { Digest } from "../../../core/Canonical.js"
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import { Gate } from "../../../core/Gate.js"
import { nextState } from "../../../core/internal/nextState.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol, RequestId, Vocabulary } from "../../../core/Protocol.js"
import type { Effect } from "../../../core/Recorder.js"
import { Recorder } from "../../../core/Recorder.js"
import type { FaultPlan } from "../Faults.js"
import { Disk } from "./Disk.js"
import type { Limits } from "./Limits.js"
import { Mark, stamp } from "./marks.js"
import type { Clock, Slot } from "./Timers.js"
import { Timers } from "./Timers.js"

/** The functions of the cluster that a node uses. */
export interface Host<P extends Vocabulary> extends Clock {
  readonly scenario: { readonly nodes: ReadonlyArray<NodeId> }
  readonly plan: FaultPlan
  readonly limits: Limits
  readonly healed: boolean
  readonly digest: Digest
  send(from: SimulatedNode<P>, to: NodeId, message: P["message"]): void
  sendsToSelf(node: SimulatedNode<P>, message: P["message"]): void
  emit(node: SimulatedNode<P>, event: P["event"]): void
  reply(node: SimulatedNode<P>, id: RequestId, reply: P["reply"]): void
  /** Called with the messages that the node had received and not handled when it crashed. */
  missed(to: SimulatedNode<P>, messages: ReadonlyArray<{ readonly from: NodeId; readonly message: P["message"] }>): void
  /** Called when the node has handled a batch of inputs. */
  handled(node: SimulatedNode<P>): void
  /** Returns the microseconds that a timer of 0 ms waits at this node. With 0 it fires at the end of the batch. */
  restOf(node: SimulatedNode<P>): number
  /** Returns the milliseconds within which a timer fires under `anyOrder`. */
  paceOf(timer: unknown): number
  /** Called when the node's state or disk may have changed. */
  stepped(node: SimulatedNode<P>): void
  /** Called when the effects of a step have left the node, or wait for its disk. */
  settled(): void
  /** Called when the node starts a flush that takes the given number of microseconds. */
  flushing(node: SimulatedNode<P>, micros: number): void
}

/** An input that waits while the node is busy. */
type Input<P extends Vocabulary> =
  | { readonly _tag: "Message"; readonly from: NodeId; readonly message: P["message"] }
  | { readonly _tag: "Request"; readonly id: RequestId; readonly request: P["request"] }
  | { readonly _tag: "Timer"; readonly slot: Slot<P["timer"]> }
  | { readonly _tag: "Flushed"; readonly frames: number }

/** The maximum number of inputs in one batch. */
const maxBatch = 64
/** The microseconds that a batch takes, and those that each of its inputs takes. */
const batchCost = 10
const inputCost = 1

/** @internal */
export class SimulatedNode<P extends Vocabulary> {
  /** Counts starts and crashes. Events that were scheduled before the last of them are ignored. */
  incarnation = 0
  private state: P["state"] | undefined
  private up = false
  private gate = new Gate<Effect<P>>()
  /** The position of the newest frame that the node knows to be on the disk. */
  private flushed = 0
  private isFlushing = false
  /** Ends a flush that the node started after its last restart. */
  private endFlush = (): void => {}
  private timers: Timers<P["timer"]>
  private inbox: Array<Input<P>> = []
  /** The empty inbox for the next batch. */
  private spare: Array<Input<P>> = []
  private atEndOfBatch: Array<Slot<P["timer"]>> = []
  private busyUntil = 0
  private slowness = 1
  private slowUntil = 0
  /** The time at which the node next reads its inbox, or Infinity. */
  private wakesAt = Infinity
  private readonly disk: Disk<P>
  private readonly recorder: Recorder<P>
  private readonly timing: Choice
  private readonly stalling: Choice

  constructor(
    private readonly host: Host<P>,
    readonly id: NodeId,
    readonly index: number,
    private readonly protocol: Protocol<P>,
    choice: Choice,
    private readonly clockPercent: number
  ) {
    this.disk = new Disk(protocol.durable, choice.fork("disk"))
    this.timing = choice.fork("timer")
    this.stalling = choice.fork("stall")
    const choosing = choice.fork("choose")
    this.recorder = new Recorder<P>((n, label) => {
      const chosen = choosing.below(n, label)
      host.digest.int(stamp(Mark.choice | index << 12, chosen))
      return chosen
    })
    this.timers = new Timers(host, this.onTimer)
  }

  get isUp(): boolean {
    return this.up
  }

  get isWriting(): boolean {
    return this.up && !this.gate.isOpen
  }

  /** The state, or `undefined` while the node is down. */
  get current(): P["state"] | undefined {
    return this.state
  }

  get durable(): P["durable"] {
    return this.disk.contents
  }

  boot(): void {
    this.incarnation++
    this.up = true
    this.gate = new Gate()
    const { incarnation } = this
    const endFlush = (): void => {
      if (this.incarnation === incarnation) this.onFlushed()
    }
    // the function has a name first: V8 would allocate a directly assigned one in its old space, where it keeps the run
    // from being collected early
    this.endFlush = endFlush
    this.flushed = 0
    this.isFlushing = false
    this.timers = new Timers(this.host, this.onTimer)
    this.inbox = []
    this.atEndOfBatch = []
    this.slowUntil = 0
    this.host.digest.int(stamp(Mark.boot | this.index << 12, this.host.now))
    this.begin()
    this.after(this.protocol.start({ id: this.id, nodes: this.host.scenario.nodes }, this.disk.contents, this.recorder))
    this.end(1)
  }

  /** Stops the node immediately. */
  crash(): void {
    const survived = this.disk.crash()
    this.incarnation++
    this.up = false
    this.state = undefined
    this.timers.end()
    this.host.digest.int(stamp(Mark.crash | this.index << 12 | Math.min(survived, 0xfff), this.host.now))
    this.host.stepped(this)
    this.host.settled()
    this.host.missed(this, this.inbox.filter((input) => input._tag === "Message"))
  }

  /** Replaces the disk by a blank one while the node is down. */
  loseDisk(): void {
    this.disk.lose()
    this.host.digest.int(stamp(Mark.damage | this.index << 12, this.host.now))
    this.host.stepped(this)
    this.host.settled()
  }

  /** Pauses the node. All its inputs wait, including completed writes. */
  pause(micros: number): void {
    if (!this.up) return
    this.host.digest.int(stamp(Mark.pause | this.index << 12, this.host.now))
    this.busyUntil = Math.max(this.busyUntil, this.host.now + micros)
  }

  /** Slows the node down by a factor until the given time. */
  slow(factor: number, until: number): void {
    if (!this.up) return
    this.host.digest.int(stamp(Mark.slow | this.index << 12, this.host.now, factor))
    this.slowness = factor
    this.slowUntil = until
  }

  /** Moves the node's clock ahead, so that its timers fire earlier. */
  jump(micros: number): void {
    if (!this.up) return
    this.host.digest.int(stamp(Mark.jump | this.index << 12, this.host.now))
    this.timers.advance(micros)
  }

  /** Ends a pause or slowdown. */
  resume(): void {
    if (this.busyUntil <= this.host.now && this.slowUntil <= this.host.now) return
    this.host.digest.int(stamp(Mark.resume | this.index << 12, this.host.now))
    this.slowUntil = 0
    this.busyUntil = Math.min(this.busyUntil, this.host.now)
    this.wakeLater()
  }

  /** Handles a message, now or in a later batch. The node must be up. */
  receive(from: NodeId, message: P["message"]): void {
    if (!this.isFree) return this.enqueue({ _tag: "Message", from, message })
    this.begin()
    this.after(this.protocol.onMessage(this.state, from, message, this.recorder))
    this.end(1)
  }

  request(id: RequestId, request: P["request"]): void {
    this.input({ _tag: "Request", id, request })
  }

  private readonly onTimer = (slot: Slot<P["timer"]>): void => this.input({ _tag: "Timer", slot })

  private get isFree(): boolean {
    return this.inbox.length === 0 && this.host.now >= this.busyUntil
  }

  private input(input: Input<P>): void {
    if (!this.up) return
    if (!this.isFree) return this.enqueue(input)
    this.begin()
    this.handle(input)
    this.end(1)
  }

  private enqueue(input: Input<P>): void {
    this.inbox.push(input)
    this.wakeLater()
  }

  private wakeLater(): void {
    if (this.inbox.length === 0) return
    const time = Math.max(this.busyUntil, this.host.now + 1)
    if (time >= this.wakesAt) return
    this.wakesAt = time
    this.host.at(time - this.host.now, this.onWake)
  }

  private readonly onWake = (): void => {
    if (this.host.now !== this.wakesAt) return
    this.wakesAt = Infinity
    if (!this.up || this.inbox.length === 0) return
    if (this.host.now < this.busyUntil) return this.wakeLater()
    const batch = this.inbox
    const count = Math.min(batch.length, maxBatch)
    this.inbox = count === batch.length ? this.spare : batch.slice(count)
    this.begin()
    for (let i = 0; i < count; i++) this.handle(batch[i]!)
    while (batch.length > 0) batch.pop()
    this.spare = batch
    this.end(count)
  }

  /** Starts a batch. The node is busy from here on, so inputs that its own steps cause belong to the next batch. */
  private begin(): void {
    this.busyUntil = this.host.now + this.cost(0)
  }

  /** Returns the duration of a batch in microseconds. */
  private cost(inputs: number): number {
    const micros = batchCost + inputCost * inputs
    return this.host.now < this.slowUntil ? micros * this.slowness : micros
  }

  private end(inputs: number): void {
    if (this.atEndOfBatch.length > 0) {
      const due = this.atEndOfBatch
      this.atEndOfBatch = []
      for (const slot of due) this.fire(slot)
      // set by such a timer, so it belongs to the next batch
      for (const slot of this.atEndOfBatch) this.inbox.push({ _tag: "Timer", slot })
      this.atEndOfBatch = []
    }
    if (!this.isFlushing && this.disk.isReady) this.flush()
    const { healed, now, plan } = this.host
    const stalls = plan.stall > 0 && !healed && chance(this.stalling, "stall")
    this.busyUntil = now + this.cost(inputs) + (stalls ? this.stalling.below(5_000, "length") : 0)
    this.wakeLater()
    this.host.handled(this)
  }

  private handle(input: Input<P>): void {
    const { protocol, recorder } = this
    switch (input._tag) {
      case "Message":
        return this.after(protocol.onMessage(this.state, input.from, input.message, recorder))
      case "Request":
        if (protocol.onRequest === undefined) return
        return this.after(nextState(protocol.onRequest(this.state, input.id, input.request, recorder), this.state))
      case "Timer":
        return this.fire(input.slot)
      case "Flushed":
        this.isFlushing = false
        this.flushed += input.frames
        this.gate.release(this.flushed, this.leave)
        if (protocol.onDurable === undefined) return this.host.settled()
        return this.after(nextState(protocol.onDurable(this.state, this.disk.contents, recorder), this.state))
    }
  }

  /** Runs a timer, unless it was cancelled or set again while it waited. */
  private fire(slot: Slot<P["timer"]>): void {
    if (!slot.isArmed || slot.deadline > this.host.now) return
    slot.isArmed = false
    if (!slot.isImmediate && !this.host.limits.fires(slot.timer)) return
    this.host.digest.int(stamp(Mark.timer | this.index << 12, this.host.now))
    if (this.protocol.onTimer === undefined) return
    this.after(nextState(this.protocol.onTimer(this.state, slot.timer, this.recorder), this.state))
  }

  /** Ends a step. Properties are checked before the effects leave the node, and afterwards. */
  private after(state: P["state"]): void {
    this.state = state
    this.host.stepped(this)
    if (!this.recorder.isEmpty) {
      this.interpret()
      this.recorder.clear()
    }
    if (this.host.limits.isAtomic && !this.gate.isOpen) this.flushAtOnce()
    else this.host.settled()
  }

  /** Performs the effects in the order of the calls. Effects after a record of this step wait for its frame. */
  private interpret(): void {
    const { afterRecord, effects, records } = this.recorder
    let framed = records.length === 0
    for (let i = 0; i < effects.length; i++) {
      if (!framed && afterRecord[i]!) {
        this.write(records.slice())
        framed = true
      }
      const effect = effects[i]!
      if (effect._tag === "SetTimer") this.arm(effect.timer, effect.min, effect.max)
      else if (effect._tag === "CancelTimer") this.timers.slot(effect.timer).isArmed = false
      else if (!this.gate.isOpen && (effect.gated || (effect._tag === "Send" && effect.to === this.id))) {
        this.gate.hold(effect) // messages to itself are always gated
      } else this.leave(effect)
    }
    if (!framed) this.write(records.slice())
  }

  private readonly leave = (effect: Effect<P>): void => {
    switch (effect._tag) {
      case "Send":
        if (effect.to !== this.id) return this.host.send(this, effect.to, effect.message)
        this.host.digest.int(stamp(Mark.send | this.index << 12 | this.index, this.host.now))
        this.host.sendsToSelf(this, effect.message)
        return this.receiveOwn(effect.message)
      case "Reply":
        return this.host.reply(this, effect.id, effect.reply)
      case "Emit":
        return this.host.emit(this, effect.event)
    }
  }

  /** Receives a message of the node itself: with the next batch, or in the next round. */
  private receiveOwn(message: P["message"]): void {
    const { host, id, incarnation } = this
    if (!host.limits.isInRounds) return this.enqueue({ _tag: "Message", from: id, message })
    host.at(host.limits.delay(host.now, 0, "messages") + this.index, () => {
      if (this.incarnation === incarnation) this.receive(id, message)
    })
  }

  private arm(timer: P["timer"], min: number, max: number): void {
    const slot = this.timers.slot(timer)
    const { limits, now } = this.host
    slot.isImmediate = max <= 0
    if (max <= 0) {
      const rest = this.host.restOf(this)
      if (rest > 0) return this.timers.arm(slot, now + rest)
      slot.isArmed = true
      slot.deadline = now
      if (!this.atEndOfBatch.includes(slot)) this.atEndOfBatch.push(slot)
      return
    }
    const micros = this.host.plan.anyOrder > 0 && !this.host.healed
      ? 1_000 + this.timing.fork("anyOrder").below(1_000 * this.host.paceOf(slot.timer), "delay")
      : Math.max(1, Math.round(this.delay(min, max) * 10 * this.clockPercent))
    this.timers.arm(slot, now + limits.delay(now, micros + this.lateness(slot), "timers"))
  }

  private lateness(slot: Slot<P["timer"]>): number {
    if (this.host.plan.lateTimer === 0 || this.host.healed) return 0
    const own = this.timing.fork("lateTimer")
    return slot.lateness ??= chance(own, "lateTimer") ? own.below(200_000, "late") : 0
  }

  /**
   * Returns a delay from the range. The benign choice is a value that is specific to the node. If all nodes chose the
   * smallest delay, they would tie forever, and an election without faults would have no leader.
   */
  private delay(min: number, max: number): number {
    if (max <= min) return min
    const width = Math.floor(max - min) + 1
    const own = Math.floor(width * this.index / this.host.scenario.nodes.length)
    return min + (own + this.timing.below(width, "timer")) % width
  }

  private write(frame: ReadonlyArray<P["record"]>): void {
    this.gate.write()
    this.disk.write(frame)
  }

  private flush(): void {
    this.isFlushing = true
    const { healed, plan } = this.host
    const micros = this.disk.begin(plan.slowDisk > 0 && !healed, plan.lostFlush > 0 && !healed)
    this.host.at(micros, this.endFlush)
    this.host.flushing(this, micros)
  }

  /** Makes the writes of a step durable within that step. */
  private flushAtOnce(): void {
    const frames = this.disk.writeThrough()
    this.host.stepped(this)
    this.handle({ _tag: "Flushed", frames })
  }

  private onFlushed(): void {
    const frames = this.disk.end()
    this.host.digest.int(stamp(Mark.flush | this.index << 12 | Math.min(frames, 0xfff), this.host.now))
    this.host.stepped(this)
    this.input({ _tag: "Flushed", frames })
  }
}
