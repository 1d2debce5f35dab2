/**
 * The production driver of a protocol, without Effect, clock or I/O. Inputs are synchronous calls, and effects go to
 * sinks.
 *
 * ```
 * batch:  due timers -> inputs, a step each -> end-of-batch timers -> one frame of all records -> (durable) gated effects -> onDurable
 * ```
 * A batch starts with its first input and ends with `endBatch`. Messages of the node to itself, and timers of 0 that an
 * end-of-batch timer sets, are inputs of a later batch (`tick`), so that other nodes get their turn. The records of all
 * steps are one frame, so that a crash loses all of them or none. A batch that exceeds `frameBytes` is divided between
 * steps. If a handler throws, the driver cannot be used any more.
 *
 * @internal
 */
import { Gate } from "../../core/Gate.js"
import { nextState } from "../../core/internal/nextState.js"
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, RequestId, Vocabulary } from "../../core/Protocol.js"
import type { Effect } from "../../core/Recorder.js"
import { Recorder } from "../../core/Recorder.js"
import type { Codec } from "../../network/Codec.js"
import { Writer } from "../../network/Codec.js"
import { maxBytes } from "./Fragments.js"
import { timerKey, TimerQueue } from "./TimerQueue.js"

/** @internal */
export interface Sinks<P extends Vocabulary> {
  readonly send: (to: NodeId, message: P["message"]) => void
  readonly reply: (id: RequestId, reply: P["reply"]) => void
  readonly emit: (event: P["event"]) => void
  /**
   * Takes the bytes of frame `position`, which are valid only during the call. `durable(position)` is called later.
   * Returns false if there is no room; `retryWrites` is called when there is. `notes`, if present, belong to the frame,
   * and are stored outside of its bytes.
   */
  readonly write: (position: number, bytes: Uint8Array, notes: Uint8Array | undefined) => boolean
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number
  readonly draw: (n: number, label: string) => number
}

/** @internal */
export interface Options<P extends Vocabulary> {
  readonly protocol: Protocol<P>
  readonly self: NodeContext
  /** The recovered state. */
  readonly durable: P["durable"]
  readonly record: Codec<P["record"]>
  readonly isNote?: ((record: P["record"]) => boolean) | undefined
  readonly measuresSilence?: ((timer: P["timer"]) => boolean) | undefined
  readonly sinks: Sinks<P>
  /** A frame is closed at the end of the step with which it exceeds this size. Defaults to 1 MiB. */
  readonly frameBytes?: number
}

/** A timer that fires later than this was held up, with its whole process. */
const heldUpMillis = 20

/** The number of bytes in frames that may wait behind a large one before inputs must wait, too. */
const maxBehind = 16_777_216

interface Unfolded<P extends Vocabulary> {
  readonly position: number
  readonly records: ReadonlyArray<P["record"]>
}

/** @internal */
export class Driver<P extends Vocabulary> {
  readonly counters = { steps: 0, batches: 0, frames: 0 }
  private current: P["state"] | undefined
  /** The state after the frames up to `durablePosition`. */
  private folded: P["durable"]
  private foldedPosition = 0
  private unfolded: Array<Unfolded<P>> = []
  private readonly gate = new Gate<Effect<P>>()
  private readonly recorder: Recorder<P>
  private readonly timers = new TimerQueue<P["timer"]>()
  /** The keys of late timers that wait for messages. */
  private readonly patient = new Set<unknown>()
  /** The timers of 0 by key, in the order in which they were first set. */
  private readonly ending = new Map<unknown, { readonly timer: P["timer"]; isArmed: boolean }>()
  private own: Array<P["message"]> = []
  private writer = new Writer(4_096)
  private readonly notes = new Writer(64)
  private forming: Array<P["record"]> = []
  private refused: Array<
    { readonly position: number; readonly bytes: Uint8Array; readonly notes: Uint8Array | undefined }
  > = []
  /** The number of bytes in refused frames, without the first one. */
  private behind = 0
  private time: number | undefined

  constructor(private readonly options: Options<P>) {
    this.folded = options.durable
    this.recorder = new Recorder<P>(options.sinks.draw)
  }

  get state(): P["state"] {
    return this.current
  }

  /** The state on disk, and the number of its last frame. */
  get durableState(): { readonly durable: P["durable"]; readonly position: number } {
    return { durable: this.folded, position: this.foldedPosition }
  }

  /**
   * Frames were refused, so no input should come before `retryWrites` has succeeded. A large frame, such as one with a
   * snapshot, is written in pieces, and inputs may come meanwhile.
   */
  get isBlocked(): boolean {
    const first = this.refused[0]
    return first !== undefined && (first.bytes.length <= maxBytes || this.behind > maxBehind)
  }

  /** Whether the disk has taken all records. */
  get isWritten(): boolean {
    return this.refused.length === 0 && this.forming.length === 0
  }

  /** Whether there are messages to the node itself, or timers of 0, so that `tick` is due immediately. */
  get hasOwnWork(): boolean {
    return this.own.length > 0 || this.ending.size > 0
  }

  /** The time at which the present batch began. */
  get began(): number | undefined {
    return this.time
  }

  /** The time at which the next timer may be due. */
  get nextTimer(): number | undefined {
    return this.timers.next()
  }

  start(): void {
    this.time = this.options.sinks.now()
    const { durable, protocol, self } = this.options
    this.run(() => protocol.start(self, durable, this.recorder))
  }

  message(from: NodeId, message: P["message"]): void {
    this.begin()
    this.run(() => this.options.protocol.onMessage(this.current, from, message, this.recorder))
  }

  request(id: RequestId, request: P["request"]): void {
    this.begin()
    this.run(() => nextState(this.options.protocol.onRequest?.(this.current, id, request, this.recorder), this.current))
  }

  /** A step that is no handler of the protocol. */
  step(handle: (state: P["state"], out: Outbox<P>) => P["state"]): void {
    this.begin()
    this.run(() => handle(this.current, this.recorder))
  }

  /** Runs the timers that are due, as every input does first, and then what earlier steps have caused. */
  tick(): void {
    this.begin()
    const { protocol, self } = this.options
    const { own } = this
    this.own = []
    if (own.length > 0) this.endTimers() // else they fire at the end of this batch, and only once
    for (const message of own) this.run(() => protocol.onMessage(this.current, self.id, message, this.recorder))
  }

  /** Called when every frame up to `position` is durable. */
  durable(position: number): void {
    if (position <= this.foldedPosition) return
    this.begin()
    const { protocol } = this.options
    let done = 0
    for (; done < this.unfolded.length && this.unfolded[done]!.position <= position; done++) {
      for (const record of this.unfolded[done]!.records) this.folded = protocol.durable?.fold(this.folded, record)
    }
    this.unfolded.splice(0, done)
    this.foldedPosition = position
    this.gate.release(position, (effect) => this.leave(effect))
    if (protocol.onDurable !== undefined) {
      this.run(() => nextState(protocol.onDurable?.(this.current, this.folded, this.recorder), this.current))
    }
  }

  /** Ends the batch with its timers of 0 and its frame. */
  endBatch(): void {
    if (this.time === undefined) return
    this.endTimers()
    this.close()
    this.time = undefined
    this.counters.batches++
  }

  /** Offers the refused frames to the disk again. Returns whether all were taken. */
  retryWrites(): boolean {
    while (this.refused.length > 0) {
      const { bytes, notes, position } = this.refused[0]!
      if (!this.options.sinks.write(position, bytes, notes)) return false
      this.refused.shift()
      this.behind -= this.refused[0]?.bytes.length ?? 0
    }
    return true
  }

  /**
   * Fires the timers of 0 that are set now, in the order in which they were first set, unless one of them cancels
   * another.
   */
  private endTimers(): void {
    if (this.ending.size === 0) return
    for (const key of Array.from(this.ending.keys())) {
      const slot = this.ending.get(key)! // only this loop deletes
      this.ending.delete(key)
      if (slot.isArmed) this.fire(slot.timer)
    }
  }

  private begin(): void {
    if (this.time !== undefined) return
    const now = this.time = this.options.sinks.now()
    for (let due = this.timers.due(now); due !== undefined; due = this.timers.due(now)) {
      if (!this.waits(due.timer, now - due.deadline)) this.fire(due.timer)
    }
  }

  /**
   * While a process is held up, the messages of others wait in its sockets. So a timer that measures their silence waits
   * once more, as long as it was late.
   */
  private waits(timer: P["timer"], late: number): boolean {
    if (late <= heldUpMillis || this.options.measuresSilence?.(timer) !== true) return false
    const key = timerKey(timer)
    if (this.patient.delete(key)) return false
    this.patient.add(key)
    this.timers.arm(timer, this.time! + late)
    return true
  }

  private fire(timer: P["timer"]): void {
    const { protocol } = this.options
    this.run(() => nextState(protocol.onTimer?.(this.current, timer, this.recorder), this.current))
  }

  private run(handle: () => P["state"]): void {
    const { recorder } = this
    recorder.clear()
    this.current = handle()
    this.counters.steps++
    if (!recorder.isEmpty) this.interpret()
  }

  /** Applies effects in call order. Those after a record of this step wait for its frame. */
  private interpret(): void {
    const { afterRecord, effects, records } = this.recorder
    let isTaken = records.length === 0
    for (let i = 0; i < effects.length; i++) {
      if (!isTaken && afterRecord[i]!) {
        this.take(records)
        isTaken = true
      }
      this.perform(effects[i]!)
    }
    if (!isTaken) this.take(records)
    if (this.writer.length >= (this.options.frameBytes ?? 1_048_576)) this.close()
  }

  private take(records: ReadonlyArray<P["record"]>): void {
    if (this.forming.length === 0) this.gate.write()
    const { isNote, record: codec } = this.options
    for (const record of records) {
      this.forming.push(record)
      codec.encode(record, isNote?.(record) === true ? this.notes : this.writer)
    }
  }

  /** Writes the present frame. */
  private close(): void {
    if (this.forming.length === 0) return
    const { position } = this.gate
    const bytes = this.writer.bytes.subarray(0, this.writer.length)
    const notes = this.notes.length === 0 ? undefined : this.notes.finish()
    this.unfolded.push({ position, records: this.forming })
    this.forming = []
    this.counters.frames++
    this.notes.reset()
    const isBehind = this.refused.length > 0
    if (!isBehind && this.options.sinks.write(position, bytes, notes)) return this.writer.reset()
    if (isBehind) this.behind += bytes.length
    const isLarge = bytes.length > maxBytes // copying a large frame would take too long
    this.refused.push({ position, bytes: isLarge ? bytes : bytes.slice(), notes })
    if (isLarge) this.writer = new Writer(4_096)
    else this.writer.reset()
  }

  private perform(effect: Effect<P>): void {
    if (effect._tag === "SetTimer") this.arm(effect.timer, effect.min, effect.max)
    else if (effect._tag === "CancelTimer") {
      this.timers.cancel(effect.timer)
      this.disarmEnding(effect.timer)
    } else if (!this.gate.isOpen && (effect.gated || (effect._tag === "Send" && effect.to === this.options.self.id))) {
      this.gate.hold(effect)
    } else this.leave(effect)
  }

  private leave(effect: Effect<P>): void {
    switch (effect._tag) {
      case "Send":
        if (effect.to === this.options.self.id) this.own.push(effect.message)
        else this.options.sinks.send(effect.to, effect.message)
        return
      case "Reply":
        return this.options.sinks.reply(effect.id, effect.reply)
      case "Emit":
        return this.options.sinks.emit(effect.event)
    }
  }

  private arm(timer: P["timer"], min: number, max: number): void {
    if (this.patient.size > 0) this.patient.delete(timerKey(timer))
    if (max <= 0) {
      this.timers.cancel(timer)
      const key = timerKey(timer)
      const slot = this.ending.get(key)
      if (slot === undefined) this.ending.set(key, { timer, isArmed: true })
      else slot.isArmed = true
    } else {
      this.disarmEnding(timer)
      const delay = max > min ? min + this.options.sinks.draw(Math.floor(max - min) + 1, "timer") : min
      this.timers.arm(timer, this.time! + delay) // a batch always has a time
    }
  }

  /** A timer of 0 keeps its place, in case it is set again within the batch. */
  private disarmEnding(timer: P["timer"]): void {
    const slot = this.ending.size === 0 ? undefined : this.ending.get(timerKey(timer))
    if (slot !== undefined) slot.isArmed = false
  }
}
