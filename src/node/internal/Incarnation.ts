/**
 * One lifetime of a node, from a start to the next crash: a driver with an open journal and a joined network. Its Scope
 * closes both.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { ActorRef } from "../../actor/ActorRef.js"
import { unsafeTell } from "../../actor/ActorRef.js"
import type { Self } from "../../actor/Self.js"
import { TransientMap } from "../../core/internal/TransientMap.js"
import type { NodeId } from "../../core/NodeId.js"
import * as Prng from "../../core/Prng.js"
import type { Protocol, RequestId, Vocabulary } from "../../core/Protocol.js"
import { requestId } from "../../core/Protocol.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import type { Endpoint, NetworkJoinError } from "../../network/Network.js"
import { Network } from "../../network/Network.js"
import type { Frame, Journal } from "../../storage/Storage.js"
import { Storage } from "../../storage/Storage.js"
import type { AppendError, CheckpointError, OpenError } from "../../storage/StorageError.js"
import * as Durations from "../../time/Durations.js"
import { NodeHalted, RecoveryFailed } from "../NodeError.js"
import { CheckpointPlan } from "./CheckpointPlan.js"
import { Driver } from "./Driver.js"
import * as Fragments from "./Fragments.js"
import { DiskCheck } from "./identity/DiskCheck.js"
import { withDiskMessages } from "./identity/formats.js"
import { openIdentity } from "./identity/open.js"
import type { NodeOptions } from "./NodeOptions.js"
import { framesBeside, Pieces } from "./Pieces.js"
import type { Problems } from "./Problems.js"
import { recover, recovering } from "./Recovery.js"

/** A message from the network. */
export class Deliver<P extends Vocabulary> {
  readonly _tag = "Deliver"
  constructor(readonly from: NodeId, readonly message: P["message"]) {}
}

/** Lost requests are looked for at this interval. */
const sweepMillis = 120_000

/** A request of a local client. It survives a crash while it waits. */
export class Question<P extends Vocabulary> {
  readonly _tag = "Question"
  constructor(
    /** Unique among the requests of the node. */
    readonly number: number,
    readonly request: P["request"],
    readonly onReply: (reply: P["reply"] | undefined) => void
  ) {}
}

/** The disk has reported something to this lifetime of the node. */
export class Durable<P extends Vocabulary> {
  readonly _tag = "Durable"
  constructor(readonly incarnation: Incarnation<P>) {}
}

/** A timer is due, the node has own work, or its journal has grown. */
export class Tick<P extends Vocabulary> {
  readonly _tag = "Tick"
  constructor(readonly incarnation: Incarnation<P>, readonly duty: "timer" | "checkpoint" | "disks") {}
}

/** Crashes the node with this defect. */
export class Crash {
  readonly _tag = "Crash"
  constructor(readonly defect: unknown) {}

  /** The input of `ProtocolNode.crash`. A simulation replaces this method, to learn which crashes its test wants. */
  static onRequest(defect: unknown): Crash {
    return new Crash(defect)
  }
}

/** @internal */
export type NodeInput<P extends Vocabulary> = Deliver<P> | Question<P> | Durable<P> | Tick<P> | Crash

/** What all lifetimes of a node share. */
export class Shared<P extends Vocabulary> {
  incarnation: Incarnation<P> | undefined
  isTerminated = false
  journalId: number | undefined
  /** The number of lifetimes that have begun. */
  lives = 0
  /** The totals of the lifetimes that have ended. */
  readonly totals = { steps: 0, batches: 0, frames: 0, checkpoints: 0 }
  droppedReplies = 0
  /** Requests without an answer, waiting or in progress. */
  readonly questions = new TransientMap<number, Question<P>>()
  /** The number of requests so far. */
  asked = 0
  /** The number of messages from the network in the mailbox. */
  backlog = 0

  constructor(readonly options: NodeOptions<P>, readonly problems: Problems) {}

  /** Returns the protocol for a new lifetime. A simulation replaces this method, to tell the steps. */
  protocol(): Protocol<P> {
    return this.options.protocol
  }

  register(question: Question<P>): void {
    this.questions.set(question.number, question)
  }

  answer(question: Question<P>, reply: P["reply"] | undefined): void {
    if (this.questions.delete(question.number)) guarded(() => question.onReply(reply))
  }

  terminate(): void {
    this.isTerminated = true
    for (const question of this.questions.values()) this.answer(question, undefined)
  }
}

/** Opens the journal, recovers the state, joins the network and starts the protocol. */
export const open = <P extends Vocabulary>(
  shared: Shared<P>,
  self: Self<NodeInput<P>>,
  seed: number
): Effect.Effect<Incarnation<P>, OpenError | NetworkJoinError | RecoveryFailed, Network | Storage | Scope.Scope> =>
  Effect.gen(function*() {
    const { options } = shared
    const storage = yield* Storage
    const journal = yield* storage.open({
      node: options.node,
      cluster: options.cluster,
      journal: options.channel
    })
    if ((shared.journalId ??= journal.id) !== journal.id) {
      const detail =
        "its restart has found another journal than its own, so another program has moved or replaced the folder"
      return yield* new RecoveryFailed({ node: options.node, detail, isHalted: true })
    }
    if (options.onOpen !== undefined) yield* options.onOpen(journal)
    const durable = yield* recover(options, journal.recovered)
    const refusal = options.inspect?.(durable)
    if (refusal !== undefined) return yield* refusal
    const identity = options.disks && (yield* openIdentity(options.node, options.disks, journal))
    const prng = Prng.make(seed, `${options.node}/${journal.recovered.incarnation}`)
    const now = yield* Durations.makeStopwatch
    const incarnation = new Incarnation<P>(
      shared,
      self,
      journal,
      durable,
      (n) => prng.below(n),
      now,
      Fragments.pieceBytes(storage)
    )
    if (options.hasRandomIds === true) incarnation.sequence = Prng.make(seed, "request ids").below(2 ** 30)
    yield* Effect.addFinalizer(() => Effect.sync(() => incarnation.end()))
    const receive = (from: NodeId, message: P["message"]): void => {
      if (options.aside?.(from, message) !== true) incarnation.deliver(new Deliver<P>(from, message))
    }
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    const disks = incarnation.disks = identity && options.disks && new DiskCheck<P>(identity, options.disks, {
      node: options.node,
      nodes: options.nodes,
      driver: incarnation.driver,
      receive,
      append: incarnation.appendIdentity,
      wake: () => unsafeTell(self.ref, new Tick<P>(incarnation, "disks")),
      log: (level, text) =>
        fork(
          (level === "error" ? ObservedLog.error : ObservedLog.warning)(`${options.node}, ${options.channel}: ${text}`)
        )
    })
    const endpoint = yield* (yield* Network).join<P["message"]>({
      node: options.node,
      channel: options.channel,
      onDisplaced: (detail) => void unsafeTell(self.ref, new Crash(new NodeHalted({ detail }))),
      codec: disks === undefined ? options.codecs.message : withDiskMessages(options.codecs.message),
      receive: disks === undefined ? receive : (from, message) => disks.receive(from, message)
    })
    incarnation.endpoint = disks?.guard(endpoint) ?? endpoint
    shared.lives++
    shared.incarnation = incarnation
    yield* recovering(options, () => incarnation.driver.start())
    disks?.start()
    incarnation.settle()
    return incarnation
  })

/** @internal */
export class Incarnation<P extends Vocabulary> {
  readonly driver: Driver<P>
  endpoint: Endpoint<P["message"]> | undefined
  disks: DiskCheck<P> | undefined
  /** Requests in progress. */
  private readonly pending = new TransientMap<RequestId, Question<P>>()
  private sweep = { at: 0, before: 0 }
  /** The lower half of the next request id. */
  sequence = 0
  /** The journal's number of the last frame that the driver knows to be durable. */
  private sequenceDurable: number
  /** The last durable position, and its number in the journal. */
  private noted = 0
  sequenceNoted: number
  /** The last durable version of the identity, and its number in the journal. */
  private identityNoted = { version: 0, sequence: 0 }
  private disksArmed = Infinity
  /** The number of appends without an answer from the disk. */
  private open = 0
  /** How much of the present frame was written. */
  private offset = 0
  private isNoted = false
  private failure: AppendError | undefined
  private onCapacity: (() => void) | undefined
  private armed: number | undefined
  private isResting = false
  private isPaused = false
  private isOver = false
  /** The number of bytes that the next open would replay. */
  private bytes: number
  private readonly plan: CheckpointPlan<P["durable"]>
  private isCheckpointing = false
  checkpoints = 0

  constructor(
    private readonly shared: Shared<P>,
    private readonly self: Self<NodeInput<P>>,
    private readonly journal: Journal,
    durable: P["durable"],
    draw: (n: number) => number,
    private readonly now: () => number,
    private readonly pieceBytes: number
  ) {
    const { options } = shared
    this.sequenceDurable = this.sequenceNoted = journal.recovered.checkpointUpTo + journal.recovered.frames.length
    this.bytes = journal.size()
    this.plan = new CheckpointPlan(options.checkpointBytes, options.codecs.sizeOf)
    this.driver = new Driver<P>({
      protocol: shared.protocol(),
      self: { id: options.node, nodes: options.nodes },
      durable,
      record: options.codecs.record,
      isNote: options.codecs.isNote,
      measuresSilence: options.measuresSilence,
      sinks: {
        send: (to, message) => this.endpoint!.send(to, message), // the network is joined before the start
        reply: (id, reply) => {
          const held = this.disks?.queueOf("replies")
          if (held === undefined) this.reply(id, reply)
          else held.push(() => this.reply(id, reply))
        },
        emit: (event) => {
          const emit = () => options.onEvent?.(event)
          const held = this.disks?.queueOf("events")
          if (held === undefined) guarded(emit)
          else held.push(() => guarded(emit))
        },
        write: (position, bytes, notes) => this.write(position, bytes, notes),
        now,
        draw
      }
    })
  }

  get number(): number {
    return this.journal.recovered.incarnation
  }

  get ref(): ActorRef<NodeInput<P>> {
    return this.self.ref
  }

  deliver(input: Deliver<P>): void {
    if (unsafeTell(this.ref, input) !== "enqueued") return
    if (++this.shared.backlog > maxBacklog && !this.isPaused) this.pause(true)
  }

  private pause(isPaused: boolean): void {
    this.isPaused = isPaused
    if (isPaused) this.endpoint?.pause()
    else this.endpoint?.resume()
  }

  ask(question: Question<P>): void {
    const id = requestId(this.number, this.sequence++)
    this.pending.set(id, question)
    this.driver.request(id, question.request)
    if (this.now() >= this.sweep.at) this.endLost(id)
  }

  /** Ends the requests that may be lost, and were already in progress at the last sweep. */
  private endLost(latest: RequestId): void {
    const { mayBeLost } = this.shared.options
    const lost = [...this.pending.keys()].filter((id) =>
      id < this.sweep.before && mayBeLost?.(this.pending.get(id)!.request) === true // it has this key
    )
    this.sweep = { at: this.now() + sweepMillis, before: latest }
    for (const id of lost) this.reply(id, undefined)
  }

  private reply(id: RequestId, reply: P["reply"] | undefined): void {
    const question = this.pending.get(id)
    if (question === undefined) {
      this.shared.droppedReplies++
      return
    }
    this.pending.delete(id)
    this.shared.answer(question, reply)
  }

  /**
   * Appends a frame, in pieces if it is large. Returns false if the disk is busy before the last piece. The next call
   * continues from there.
   */
  private write(position: number, bytes: Uint8Array, notes: Uint8Array | undefined): boolean {
    do {
      if (this.open >= Fragments.atOnce(bytes)) return false
      const end = Math.min(bytes.length, this.offset + this.pieceBytes)
      if (!this.append(position, Fragments.cut(bytes, this.offset, end, notes), end === bytes.length)) return false
      this.bytes += end - this.offset
      this.offset = end
    } while (this.offset < bytes.length)
    this.offset = 0
    return true
  }

  /** The identity follows all records of earlier steps, because it may say that one of them has admitted the node. */
  readonly appendIdentity = (frame: Frame, version: number): boolean => {
    if (!this.driver.isWritten || !this.append(0, frame, false, version)) return false
    for (const part of frame) this.bytes += part.length
    return true
  }

  private append(position: number, frame: Frame, isLast: boolean, version?: number): boolean {
    let refusal: AppendError | undefined
    let sequence = 0
    this.open++
    sequence = this.journal.unsafeAppend(frame, (error) => {
      this.open--
      if (error === undefined && version !== undefined) this.identityNoted = { version, sequence }
      if (error?._tag === "StorageOverloaded") refusal = error
      else this.onDurable(isLast ? position : this.noted, sequence, error)
    })
    if (this.failure !== undefined) throw this.failure
    if (refusal === undefined) return true
    if (this.open > 0) return false
    throw refusal // no write is in progress, so there will never be more room
  }

  /** Called by the disk at any time. */
  private onDurable(position: number, sequence: number, error: AppendError | undefined): void {
    if (this.isOver) return
    if (error !== undefined) this.failure ??= error
    else if (position > this.noted) {
      this.noted = position
      this.sequenceNoted = sequence
    }
    if (this.onCapacity !== undefined) {
      this.onCapacity()
    } else if (!this.isNoted) {
      this.isNoted = true
      unsafeTell(this.ref, new Durable<P>(this))
    }
  }

  /** Tells the driver what is durable. Throws if the disk has failed. */
  notice(): void {
    this.isNoted = false
    if (this.failure !== undefined) throw this.failure
    this.disks?.advance(this.sequenceNoted)
    this.driver.durable(this.noted)
    this.disks?.durable(this.identityNoted.version)
    this.sequenceDurable = Math.max(this.sequenceNoted, this.identityNoted.sequence)
  }

  /** A step that waits until the disk takes what it has refused. */
  whenCapacity(step: () => void): Effect.Effect<this> {
    if (!this.isPaused) this.pause(true)
    const wait = Microtask.callback<void>((resume) => {
      if (this.isNoted) return resume(Effect.void) // the message about it waits behind this step
      this.onCapacity = () => {
        this.onCapacity = undefined
        resume(Effect.void)
      }
    })
    return Effect.flatMap(wait, () =>
      Effect.suspend(() => {
        this.notice()
        if (!this.driver.retryWrites()) return this.whenCapacity(step)
        step()
        return Effect.succeed(this)
      }))
  }

  /** Ends a batch: writes its frame, sets the timer, and checks whether a checkpoint is due. */
  settle(): this {
    this.disks?.judge()
    const { began } = this.driver
    this.driver.endBatch()
    if (this.disks !== undefined) this.settleDisks(this.disks, began ?? this.now())
    const next = this.driver.nextTimer
    if (next !== this.armed) {
      this.armed = next
      if (next === undefined) this.self.timers.cancel("wake")
      else {
        const delay = Duration.millis(Math.max(0, Math.ceil(next - this.now())))
        this.self.timers.once("wake", delay, new Tick<P>(this, "timer"))
      }
    }
    if (this.driver.hasOwnWork) this.goOn(began)
    if (this.isPaused && !this.driver.isBlocked && this.shared.backlog < maxBacklog / 2) this.pause(false)
    // the first frame of a lifetime has the layout of its values, so a checkpoint must not precede it
    const { durable, position } = this.driver.durableState
    const isPossible = this.noted > 0 && !this.isCheckpointing && this.offset === 0 && position === this.noted
    if (isPossible && (this.plan.isDue(this.bytes, durable) || this.journal.isRepairedBy?.(this.sequenceDurable))) {
      this.isCheckpointing = true
      unsafeTell(this.ref, new Tick<P>(this, "checkpoint"))
    }
    return this
  }

  private settleDisks(disks: DiskCheck<P>, now: number): void {
    disks.settle(now)
    if (disks.deadline === this.disksArmed) return
    this.disksArmed = disks.deadline
    if (disks.deadline === Infinity) return this.self.timers.cancel("disks")
    const delay = Duration.millis(Math.max(1, Math.ceil(disks.deadline - now)))
    this.self.timers.once("disks", delay, new Tick<P>(this, "disks"))
  }

  /** The end of the batch does the work. */
  tickDisks(): this {
    this.disksArmed = Number.NaN
    return this
  }

  /**
   * Continues with own work. After a long batch it waits for the next turn of the event loop, because the dispatcher
   * reads its clock only once in 64 messages.
   */
  private goOn(began = Infinity): void {
    if (this.now() - began < longMillis) unsafeTell(this.ref, new Tick<P>(this, "timer"))
    else if (!this.isResting) {
      this.isResting = true
      setImmediate(() => {
        this.isResting = false
        if (!this.isOver) unsafeTell(this.ref, new Tick<P>(this, "timer"))
      })
    }
  }

  /** A timer is due, or the node has own work. */
  tick(): void {
    this.armed = undefined
    this.driver.tick()
  }

  /** Replaces the durable records by their state. The disk writes it while the mailbox continues. */
  readonly checkpoint: Effect.Effect<void> = Effect.flatMap(Deferred.make<void, AppendError>(), (renewed) => {
    if (this.offset > 0 || this.disks?.identity.isWritten === false) { // nothing may come between the pieces of a frame; a later batch tries again
      this.isCheckpointing = false
      return Effect.void
    }
    const { codecs } = this.shared.options
    const { durable } = this.driver.durableState
    const pieces = new Pieces(codecs.durable, durable)
    const replaced = this.bytes
    const replacing = this.journal.checkpoint(pieces, this.sequenceDurable)
    const done = (error?: AppendError) =>
      Deferred.doneUnsafe(renewed, error === undefined ? Effect.void : Effect.fail(error))
    const leftOut = [
      ...framesBeside(codecs, durable, this.pieceBytes),
      ...this.disks ? [this.disks.identity.frame()] : []
    ]
    if (leftOut.length === 0) done()
    for (const frame of leftOut) {
      const onDurable = (error?: AppendError) => (error !== undefined || frame === leftOut.at(-1)) && done(error)
      if (this.journal.unsafeAppend(frame, onDurable) === 0) break // a piece must not follow one that was refused
    }
    return Effect.matchEffect(Effect.andThen(Microtask.awaitDeferred(renewed), replacing), {
      onSuccess: () =>
        Effect.sync(() => {
          this.checkpoints++
          this.shared.problems.set("checkpoint", undefined)
          this.isCheckpointing = false
          // frames that were being written count as replaced, although they stay; they are less than a batch
          this.bytes -= replaced
          this.plan.wrote(pieces.written, durable)
        }),
      onFailure: (error) => this.failed(error)
    })
  })

  private failed(error: AppendError | CheckpointError): Effect.Effect<void> {
    switch (error._tag) {
      case "StorageClosed": // this lifetime has ended
        return Effect.void
      case "StorageFailed":
        return Effect.sync(() => void unsafeTell(this.ref, new Crash(error)))
      case "StorageOverloaded": // the next batch tries again
        return Effect.sync(() => {
          this.isCheckpointing = false
        })
      case "StorageTooLarge":
        this.isCheckpointing = false
        this.plan.failed(this.bytes)
        this.shared.problems.set("checkpoint", `its journal grows, because ${error.message}`)
        return ObservedLog.warning(
          `node ${this.shared.options.node} could not write a checkpoint, and tries again later: ${error.message}`
        )
    }
  }

  /** Called when the Scope of this lifetime closes. */
  end(): void {
    const { shared } = this
    this.isOver = true
    if (this.disks?.identity.hasAdvanced === true && this.disks.identity.isWritten && this.offset === 0) {
      this.journal.unsafeAppend(this.disks.identity.frame(), () => {}) // the journal flushes it as it closes
    }
    if (shared.incarnation === this) shared.incarnation = undefined
    guarded(() => shared.options.onLifeEnd?.())
    shared.totals.steps += this.driver.counters.steps
    shared.totals.batches += this.driver.counters.batches
    shared.totals.frames += this.driver.counters.frames
    shared.totals.checkpoints += this.checkpoints
    for (const question of this.pending.values()) shared.answer(question, undefined)
    this.pending.clear()
  }
}

/** 64 batches of this duration fill a turn of 16 ms. */
const longMillis = 0.25

/** The number of waiting messages from the network at which the network is paused. */
const maxBacklog = 16_384

/** An error in a callback belongs to its owner, and must not look like a bug of the protocol. */
const guarded = (call: () => void): void => {
  try {
    call()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}
