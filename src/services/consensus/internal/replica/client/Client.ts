/**
 * The client of a replicated state machine at its own node. It is synchronous, and its owner calls it.
 *
 * Exactly once: a batch has one sequence of the session. It is repeated with the same sequence until it is answered.
 * Outcomes: a batch counts its `open` attempts, which were sent and not certainly refused. A command without open
 * attempts at its deadline is `Unavailable`, and leaves the batch, so that it will never be executed. Otherwise it is
 * `OutcomeUnknown`.
 * Small commands: a leader that limits the rate of writes judges whole batches (`../snapshot/Pacing.ts`). So after it has
 * refused a batch, the smallest commands get batches of their own. They may be heartbeats or renewals of leases.
 *
 * @internal
 */
import * as Exit from "effect/Exit"
import { type Codec, Reader, Writer } from "../../../../../network/Codec.js"
import { keptOf } from "../../../../../protocols/replication/Sessions.js"
import type { Reply } from "../../../../../protocols/replication/Types.js"
import type { Holder } from "../../../../internal/heldLocks.js"
import {
  ApplyFailed,
  type Outcome,
  OutcomeUnknown,
  ResultUnreadable,
  Unavailable
} from "../../../ReplicatedStateMachine.js"
import { Batch, commandsOf, type Results, Thrown, Unreadable } from "../batch.js"
import { refusalOf } from "../fences.js"
import type { Limit } from "../limits.js"
import type { Recorder } from "../outcomes/Recorder.js"
import { runsMigration } from "../outcomes/voting.js"
import { sequenceAfter, stampWidth } from "../sequences.js"
import { type Proposal, proposals } from "../values/copies.js"
import { earliest, type Fencing, Flight, type Operation } from "./Flight.js"
import type { ClientOptions, Port, Refusals } from "./port.js"
import { Reads } from "./Reads.js"
import { Recording } from "./Recording.js"
import { Repeats } from "./Repeats.js"
import { backoff, oncePerTurn, Patience } from "./timing.js"
import { Waiting } from "./Waiting.js"

/** Maximum number of commands in a batch above `maxBatchBytes`. Other work waits while a replica applies a batch. */
const maxOversizedCommands = 4

/** A small batch has at most this part of `maxBatchBytes`. By default that is 2 KiB, which is small at any rate. */
const smallPart = 1 / 64

/** Small batches are formed for this time after the last `Overloaded` of a leader. */
const slowedMillis = 10_000

/** Small batches overtake another one at most so often. Its session would drop it after `maxReplies` later results. */
const maxOvertakes = 2_048

// How commands end that have no result.

/** The defect of a command whose `apply` or result failed. */
const defectOf = (thrown: Thrown): ApplyFailed | ResultUnreadable =>
  thrown instanceof Unreadable
    ? new ResultUnreadable({ detail: thrown.detail })
    : new ApplyFailed({ detail: thrown.detail })

/** The command was not executed. */
const unavailable = (reason: Unavailable["reason"]) => Exit.fail(new Unavailable({ reason }))

/** The command may have been executed. */
const unknown = (reason: OutcomeUnknown["reason"]) => Exit.fail(new OutcomeUnknown({ reason }))

/** Refuses a command because of its size. */
const tooLarge = (bytes: number, { bytes: limit, option }: Limit): Unavailable =>
  new Unavailable({
    reason: "TooLarge",
    detail: `the command has ${bytes} bytes, and the limit is ${limit} (${option})`
  })

/** Stands for no command, in a batch that only raises the fences. */
const noCommand = { command: undefined as never, bytes: new Uint8Array(0), isAlone: true }

/** @internal */
export class Client<S, C, R> {
  readonly counters = { proposals: 0, entries: 0, retries: 0, largestCommandBytes: 0 }
  readonly reads: Reads<S, C, R>
  /** Use `recording`, which is undefined while the node takes part in no vote. */
  private readonly votes: Recording<S, C, R> | undefined
  private isStopped = false
  private session: number | undefined
  private openAttempts = 0
  private openUnanswered = 0
  private openDue = 0
  private sequence = 0
  /** In the order of sequences. Batches of an expired session remain until they end. */
  private flights: ReadonlyArray<Flight<C, R>> = []
  private ordered: Flight<C, R> | undefined
  /** The commands of the next batches. Short ones overtake long ones, which have batches of their own. */
  private readonly short = new Waiting<Proposal<C>, R>()
  private readonly long = new Waiting<Proposal<C>, R>()
  /** Has commands only during `pumpSlowed`. */
  private readonly small = new Waiting<Proposal<C>, R>()
  /** The last small batch. It does not count against `maxInflight`, because refused batches may fill that. */
  private smallFlight: Flight<C, R> | undefined
  private slowedUntil = -Infinity
  private wasLong = false
  private readonly writer = new Writer(4_096)
  private readonly flushSoon = oncePerTurn((run) => this.port.soon(run), () => this.pump())
  private readonly decode: (bytes: Uint8Array, size: number) => ReadonlyArray<C>
  private readonly proposalOf: (command: C) => Proposal<C>
  private readonly patience: Patience
  private readonly repeats: Repeats<S, C, R> | undefined
  private pending = 0
  private refusal: Unavailable["reason"] = "NoLeader"
  private appliedAt = -Infinity

  constructor(
    private readonly port: Port<S, C, R>,
    command: Codec<C>,
    private readonly options: ClientOptions
  ) {
    const { now, state, voting } = port
    this.votes = voting && new Recording(voting, state, {
      maxBytes: options.maxBatchBytes,
      now,
      send: (entry) => this.send(entry),
      read: (onAnswer) =>
        void (this.isStopped || port.request({ _tag: "Read" }, (reply) => reply?._tag === "Readable" && onAnswer()))
    })
    this.reads = new Reads(
      port,
      options,
      () => this.recording === undefined ? state() : this.recording.recorder.readable
    )
    this.patience = new Patience(options.attemptMillis)
    this.repeats = options.isForwarding === true ? new Repeats(port, this.patience) : undefined
    this.decode = commandsOf(command)
    this.proposalOf = proposals(command)
  }

  /** The number of commands and reads that wait for their end. */
  get size(): number {
    return this.pending + this.reads.size
  }

  /** Set if callers may see only the batches whose outcomes the log has recorded. */
  get recording(): Recording<S, C, R> | undefined {
    return this.votes?.isActive === true ? this.votes : undefined
  }

  /** True while it needs calls of `tick`. */
  get isBusy(): boolean {
    const { recording } = this
    const hasWork = recording?.hasWork === true || this.votes?.reporter.hasWork === true
    return this.size > 0 || (!this.isStopped && hasWork) || recording?.outcomes.isAwaited === true
  }

  /** The node has started. If it records outcomes, this shows the recorded part of its replay, and returns that state. */
  started(): Recorder<S>["shown"] {
    if (this.recording !== undefined) this.showRecorded(this.recording)
    return this.recording?.recorder.shown
  }

  /** The node has executed the entries up to this index. */
  advanced(applied: number): void {
    if (this.votes?.outcomes.confirmations.doubts.exist === true) this.port.busy()
    if (this.recording !== undefined) return this.showRecorded(this.recording)
    if (this.votes?.outcomes.isAwaited === true) this.votes.reporter.advance() // a node that stops has no ticks
    this.reads.advanced(applied)
  }

  private showRecorded(recording: Recording<S, C, R>): void {
    const applied = recording.recorder.shown?.applied ?? -1
    const ready = recording.takeThrough(Math.min(applied, recording.reporter.firstAwaited - 1))
    recording.advance()
    for (const { flight, index, results } of ready) {
      // the reply has the results of the leader, and only those of this node were compared with the record
      const own = this.keptFor(flight)?.result ?? results
      if (own === undefined) this.giveUp(flight, unknown("SessionExpired")) // a snapshot has replaced the batch
      else this.answer(flight, index, own)
    }
    this.reads.advanced(applied)
    if (recording.hasWork) this.port.busy()
    if (this.short.length + this.long.length > 0) this.flushSoon() // they may have waited for a decision
  }

  propose(
    command: C,
    onDone: (outcome: Outcome<R>) => void,
    timeoutMillis = this.options.timeoutMillis,
    fencing?: Fencing
  ): void {
    this.enqueue(command, this.proposalOf, { onDone, deadline: this.port.now() + timeoutMillis, fencing })
  }

  /** Lets the machine learn the fences of these holders. */
  raiseFences(holders: Fencing["holders"], timeoutMillis: number, onDone: (outcome: Outcome<unknown>) => void): void {
    const operation = { onDone, deadline: this.port.now() + timeoutMillis, fencing: { holders } }
    this.enqueue(noCommand.command, () => noCommand, operation)
  }

  private enqueue(command: C, proposalOf: (command: C) => Proposal<C>, operation: Operation<R>): void {
    const isFull = this.pending++ >= this.options.maxPending
    if (this.isStopped || isFull) return this.settle(operation, unavailable(this.isStopped ? "Stopped" : "Overloaded"))
    const detail = this.recording?.problem
    if (detail !== undefined) {
      return this.settle(operation, Exit.fail(new Unavailable({ reason: "Overloaded", detail })))
    }
    this.counters.proposals++
    let proposal: Proposal<C>
    try {
      proposal = proposalOf(command)
    } catch (error) {
      return this.settle(operation, Exit.die(error))
    }
    this.short.push(proposal, operation)
    this.port.busy()
    this.flushSoon()
  }

  /** Sends a batch without commands. Returns false if the last one is unanswered, or without a session. */
  order(batch: Batch<never>): boolean {
    if (this.isStopped || this.ordered?.isDone === false) return false
    this.ordered = this.send(batch)
    return this.ordered !== undefined
  }

  private send(batch: Batch<never>): Flight<C, R> | undefined {
    if (this.isStopped && this.recording?.outcomes.isAwaited !== true) return undefined // the last snapshot waits for a record
    if (this.session === undefined) return void this.openSession()
    const vote = runsMigration(batch) ? this.votes?.nextVote(true) : undefined
    this.sequence = vote === undefined ? this.sequence + 1 : sequenceAfter(this.sequence, true, vote)
    const flight = new Flight<C, R>(this.session, this.sequence, batch, [], this.port.now())
    this.flights = [...this.flights, flight]
    this.attempt(flight)
    return flight
  }

  /** Sends as many batches as may be unanswered. */
  private pump(): void {
    const { long, short } = this
    this.votes?.reporter.advance()
    if (this.isStopped || short.length + long.length === 0) return
    if (this.session === undefined) return this.openSession()
    if (this.port.isRestarting?.() === true) return // a later tick continues
    if (this.slowedUntil > -Infinity) this.pumpSlowed(this.session)
    else this.fill(this.session)
  }

  private get hasRoom(): boolean {
    const voter = this.recording?.voter
    const uncounted = Number(this.smallFlight?.isDone === false) + Number(voter?.isVoting === true) +
      Number(this.votes?.reporter.isSending === true)
    return this.flights.length < this.options.maxInflight + uncounted && voter?.isFull !== true
  }

  private fill(session: number): void {
    const { long, short } = this
    while (this.hasRoom) {
      const isLong = long.length > 0 && this.hasRoomForLong && !(this.wasLong && short.length > 0)
      if (!isLong && short.length === 0) return
      this.wasLong = isLong
      const flight = this.form(session, isLong ? long : short)
      if (flight !== undefined) this.attempt(flight)
    }
  }

  /** Sends one small batch at a time, and keeps the commands of the next one out of the other batches. */
  private pumpSlowed(session: number): void {
    const { short, small } = this
    if (this.port.now() >= this.slowedUntil) this.slowedUntil = -Infinity
    const oldest = this.flights.find((flight) => flight.session === session)?.sequence ?? this.sequence
    if (this.slowedUntil === -Infinity || this.sequence - oldest >= maxOvertakes) return this.fill(session)
    const withSmallest = (send: () => void): void => {
      short.moveSmallest(small, smallPart * this.options.maxBatchBytes, ({ bytes }) => bytes.length)
      send()
      short.restore(small.commands, small.operations)
      small.drop(small.length)
    }
    if (this.smallFlight?.isDone !== false) {
      withSmallest(() => {
        this.smallFlight = this.form(session, small)
        if (this.smallFlight !== undefined) this.attempt(this.smallFlight)
      })
    }
    if (this.hasRoom) withSmallest(() => this.fill(session))
  }

  /** Long commands leave a quarter of the batches to short ones. A large batch counts as several. */
  private get hasRoomForLong(): boolean {
    let count = 0
    for (const { batch, isLong } of this.flights) {
      if (isLong) count += Math.max(1, batch.bytes.length / this.options.maxBatchBytes)
    }
    return count === 0 || count < Math.floor(this.options.maxInflight * 0.75)
  }

  /** The next batch, as large as the limits allow. `undefined` if all of its commands were refused. */
  private form(session: number, waiting: Waiting<Proposal<C>, R>): Flight<C, R> | undefined {
    const { maxBatchBytes, maxBatchCommands, maxLongBatchBytes = maxBatchBytes } = this.options
    const isLong = waiting === this.long
    const chosen: Array<Proposal<C>> = []
    const operations: Array<Operation<R>> = []
    const refusals = this.port.refusals?.()
    const inFlight = this.flights.reduce((sum, { reserved }) => sum + reserved, 0)
    let reserved = 0
    let bytes = 0
    let taken = 0
    for (; taken < waiting.length && chosen.length < maxBatchCommands && chosen[0]?.isAlone !== true; taken++) {
      const proposal = waiting.commands[taken]!
      const operation = waiting.operations[taken]!
      const { length } = proposal.bytes
      const maxBytes = isLong && chosen.length < maxOversizedCommands ? maxLongBatchBytes : maxBatchBytes
      const refusal = proposal === noCommand ? undefined : this.refusalOf(proposal, refusals, inFlight + reserved)
      if (refusal !== undefined) this.refuse(proposal, operation, refusal)
      else if (!isLong && length > maxBatchBytes / 8) this.long.push(proposal, operation)
      else if (chosen.length > 0 && (bytes + length > maxBytes || proposal.isAlone)) break
      else {
        bytes += length
        if (proposal !== noCommand) reserved += this.port.reservationOf?.(proposal.command, length) ?? 0
        chosen.push(proposal)
        operations.push(operation)
      }
    }
    waiting.drop(taken)
    if (chosen.length === 0) return undefined
    const isChecked = this.port.isChecked?.() === true
    const vote = isChecked ? this.votes?.nextVote() : undefined
    const { schemaTag, stamp } = this.port
    const tag = vote && (schemaTag ?? stamp)?.()
    this.sequence = sequenceAfter(this.sequence, isChecked, vote, tag, schemaTag === undefined ? stampWidth : 1)
    const batch = this.batchOf(chosen, operations)
    const flight = new Flight(session, this.sequence, batch, operations, this.port.now(), isLong, chosen)
    flight.reserved = reserved
    this.flights = [...this.flights, flight]
    this.counters.entries++
    return flight
  }

  private batchOf(chosen: ReadonlyArray<Proposal<C>>, operations: Flight<C, R>["operations"]): Batch<C> {
    const { writer } = this
    writer.reset()
    for (const { bytes } of chosen) writer.raw(bytes)
    const batch = chosen[0] === noCommand
      ? new Batch([], noCommand.bytes, this.decode)
      : new Batch(chosen.map(({ command }) => command), writer.finish(), this.decode, this.port.foreign?.())

    let holders: Set<Holder> | undefined
    for (const operation of operations) {
      for (const holder of operation?.fencing?.holders ?? []) (holders ??= new Set()).add(holder)
    }
    batch.holders = holders && [...holders]
    return batch
  }

  /** The state may have room although it seems full. The node checks once more when it has caught up. */
  private refuse(proposal: Proposal<C>, operation: Operation<R>, refusal: Unavailable): void {
    const refused = Exit.fail(refusal)
    if (refusal.reason !== "Full" || operation.isChecked === true) return this.settle(operation, refused)
    this.reads.read(
      () => undefined,
      (outcome) => {
        if (Exit.isFailure(outcome)) return this.settle(operation, refused)
        this.short.push(proposal, { ...operation, isChecked: true })
        this.flushSoon()
      },
      "linearizable",
      operation.deadline - this.port.now()
    )
  }

  /** Returns why a command cannot be sent. */
  private refusalOf(
    { bytes, command }: Proposal<C>,
    refusals: Refusals<C>,
    reserved: number
  ): Unavailable | undefined {
    const { largestCommand } = this.options
    const refusal = bytes.length > largestCommand.bytes
      ? tooLarge(bytes.length, largestCommand)
      : refusals?.(new Reader(bytes), command, reserved)
    if (refusal === undefined) {
      this.counters.largestCommandBytes = Math.max(this.counters.largestCommandBytes, bytes.length)
    }
    return refusal
  }

  private repeat(flight: Flight<C, R>, now: number): void {
    const kept = this.repeats && this.keptFor(flight)
    if (kept !== undefined) this.applied(flight, kept.index, kept.result) // only the reply is missing
    else if (this.repeats?.postpones(flight, this.flights, now) !== true) this.attempt(flight)
  }

  private attempt(flight: Flight<C, R>): void {
    const now = this.port.now()
    flight.isOverdue = false
    flight.sentAt = now
    const number = ++flight.attempts
    if (number > 1) this.counters.retries++
    flight.due = now + this.patience.of(++flight.unanswered)
    flight.open++
    const verdict = this.port.request({
      _tag: "Propose",
      session: flight.session,
      sequence: flight.sequence,
      lowest: this.lowest(flight),
      command: flight.batch
    }, (reply) => this.onReply(flight, number, reply))
    if (verdict === "accepted") return
    flight.open--
    flight.unanswered = 0
    flight.due = now + backoff(number)
    if (verdict === "stopped") this.stop()
    else this.refusal = "Overloaded"
  }

  /** The lowest sequence of its session that still waits. All lower ones were answered or given up. */
  private lowest(flight: Flight<C, R>): number {
    let lowest = this.flights.find(({ session }) => session === flight.session)?.sequence ?? flight.sequence
    for (const { sequence, session } of this.recording?.flights ?? []) {
      if (session === flight.session) lowest = Math.min(lowest, sequence)
    }
    return lowest
  }

  private onReply(flight: Flight<C, R>, attempt: number, reply: Reply<Results<R>> | undefined): void {
    if (flight.isDone) return
    flight.unanswered = 0
    switch (reply?._tag) {
      case "Applied":
        if (attempt === 1) this.repeats?.answered(flight.begun)
        return this.applied(flight, reply.index, reply.result)
      case "Readable": // the result was too large for a message, and this node has executed the command
        return this.appliedHere(flight)
      case "NotLeader":
      case "Overloaded":
        if (reply._tag === "Overloaded") this.slowedUntil = this.port.now() + slowedMillis
        if (reply.forwarded !== true) flight.open-- // else it concerns only one copy of the request
        this.refusal = reply._tag === "Overloaded" ? "Overloaded" : "NoLeader"
        if (attempt === flight.attempts) flight.due = this.port.now() + backoff(attempt)
        return
      case "SessionExpired":
        flight.open--
        return this.expired(flight)
      case "SessionSuperseded": // its results were evicted
        return this.giveUp(flight, unknown("SessionExpired"))
      default: // leadership lost, or the local node restarted: the command may be in the log
        if (attempt === flight.attempts) flight.due = this.port.now() + backoff(attempt)
    }
  }

  private keptFor({ sequence, session }: Flight<C, R>) {
    const sessions = this.port.state()?.sessions
    return sessions && keptOf(sessions, session, sequence)
  }

  private appliedHere(flight: Flight<C, R>): void {
    const kept = this.keptFor(flight)
    if (kept !== undefined) this.applied(flight, kept.index, kept.result)
    else flight.due = this.port.now() // the node restarts, or the session has ended
  }

  private applied(flight: Flight<C, R>, index: number, results: Results<R>): void {
    this.end(flight)
    if (flight.batch.size > 0) this.votes?.reporter.answered(index)
    else this.votes?.reporter.logged(flight)
    this.appliedAt = this.port.now()
    this.patience.answered(this.appliedAt - flight.begun)
    const recording = this.recording ?? (this.votes?.mustHold(index, results) === true ? this.votes : undefined)
    if (recording === undefined) return this.answer(flight, index, results)
    flight.open = 1 // the commands were executed, so no deadline may say `Unavailable`
    if (flight.batch.size > 0) recording.hold(flight, index, results)
    else if (flight.batch.holders !== undefined) this.answer(flight, index, results)
    // a follower would otherwise learn of the commit only with the next heartbeat
    if ((this.port.state()?.applied ?? index) < index) this.port.request({ _tag: "Read" }, () => {})
    this.showRecorded(recording)
    this.flushSoon()
  }

  private answer(flight: Flight<C, R>, index: number, { executed, results }: Results<R>): void {
    const { batch: { holders, size }, operations } = flight
    this.reads.saw(index)
    const [first] = results
    if (holders !== undefined && executed === 0 && first instanceof Thrown) {
      const isRefused = (holder: Holder) => refusalOf(holder) === first.detail
      if (holders.some(isRefused)) return this.fencedOff(flight, isRefused)
    }
    const copyOf = size === 0 ? undefined : this.port.copyOf
    for (let i = 0; i < operations.length; i++) {
      const operation = operations[i]
      if (operation === undefined) continue
      const result = results[i] as R | Thrown // one result per command
      this.settle(
        operation,
        result instanceof Thrown
          ? Exit.die(defectOf(result))
          : Exit.succeed(copyOf === undefined ? result : copyOf(result))
      )
    }
    this.flushSoon()
  }

  /** A batch was not executed because of one holder. The commands of the others are sent again. */
  private fencedOff({ operations, proposals }: Flight<C, R>, isRefused: (holder: Holder) => boolean): void {
    for (const [i, operation] of operations.entries()) {
      if (operation === undefined) continue
      const holder = operation.fencing?.holders.find(isRefused)
      const refusal = holder && operation.fencing?.onRefusal?.(holder)
      if (refusal === undefined) this.short.push(proposals[i]!, operation)
      else this.settle(operation, Exit.fail(refusal))
    }
    this.port.busy()
    this.flushSoon()
  }

  /** The session has expired. This attempt was not executed. An earlier attempt may have been. */
  private expired(flight: Flight<C, R>): void {
    if (flight.session === this.session) this.session = undefined
    if (flight.open > 0) return this.giveUp(flight, unknown("SessionExpired"))
    this.end(flight)
    const { operations } = flight
    this.short.restore(
      flight.proposals.filter((_, i) => operations[i] !== undefined),
      operations.filter((operation) => operation !== undefined)
    )
    this.flushSoon()
  }

  private end(flight: Flight<C, R>): void {
    flight.isDone = true
    this.flights = this.flights.filter((other) => other !== flight)
  }

  private giveUp(flight: Flight<C, R>, outcome: Outcome<R>): void {
    this.end(flight)
    for (const operation of flight.operations) if (operation !== undefined) this.settle(operation, outcome)
    this.flushSoon()
  }

  private settle(operation: Operation<R>, outcome: Outcome<R>): void {
    this.pending--
    operation.fencing?.onEnd?.(outcome)
    if (operation.isLingering !== true) operation.onDone(outcome)
  }

  private openSession(): void {
    const now = this.port.now()
    if (now < this.openDue) return
    const attempt = ++this.openAttempts
    this.openDue = now + this.patience.of(++this.openUnanswered)
    const retryAt = (due: number) => {
      this.openUnanswered = 0
      if (attempt === this.openAttempts) this.openDue = due
    }
    const verdict = this.port.request({ _tag: "OpenSession" }, (reply) => {
      if (this.session !== undefined) return
      if (reply?._tag !== "SessionOpened") {
        if (reply?._tag === "Overloaded" || reply?._tag === "NotLeader") {
          this.refusal = reply._tag === "Overloaded" ? "Overloaded" : "NoLeader"
        }
        return retryAt(this.port.now() + backoff(attempt))
      }
      this.session = reply.session
      this.sequence = 0
      this.openAttempts = 0
      this.openUnanswered = 0
      this.openDue = 0
      this.pump()
    })
    if (verdict === "stopped") this.stop()
    else if (verdict === "overloaded") retryAt(now + backoff(attempt))
  }

  /** Handles deadlines and retries. */
  tick(): void {
    const now = this.port.now()
    for (const flight of this.flights) {
      if (!flight.isDone && flight.deadline <= now) this.expire(flight, now)
      if (!flight.isDone && flight.due <= now) this.repeat(flight, now)
    }
    for (const flight of this.recording?.flights ?? []) if (flight.deadline <= now) this.expire(flight, now)
    if (this.recording !== undefined) this.showRecorded(this.recording)
    this.recording?.restartIfDue()
    for (const operation of [...this.short.expire(now), ...this.long.expire(now)]) {
      // a leader that answers earlier commands is only too slow
      this.settle(
        operation,
        unavailable(now - this.appliedAt < this.options.attemptMillis ? "Overloaded" : this.refusal)
      )
    }
    this.pump()
    this.reads.tick(now)
  }

  private expire(flight: Flight<C, R>, now: number): void {
    const outcome = flight.open > 0 ? unknown("Deadline") : unavailable(this.refusal)
    const ended = flight.operations.filter((operation) => operation !== undefined && operation.deadline <= now)
    // the locks of a command that may still be executed stay held, so it is repeated a while longer
    const lingers = ({ fencing, isLingering }: Operation<R>) =>
      flight.open > 0 && fencing?.onEnd !== undefined && isLingering !== true
    flight.operations = flight.operations.map((operation) => {
      if (operation === undefined || !ended.includes(operation)) return operation
      return lingers(operation)
        ? { ...operation, deadline: now + this.options.timeoutMillis, isLingering: true }
        : undefined
    })
    flight.deadline = earliest(flight.operations)
    if (flight.deadline === Infinity) this.end(flight)
    else if (flight.open === 0) this.shrink(flight)
    for (const operation of ended) {
      if (operation === undefined) continue
      if (lingers(operation)) operation.onDone(outcome)
      else this.settle(operation, outcome)
    }
  }

  /** Removes the commands that were given up from a batch that no node has, so that none is executed. */
  private shrink(flight: Flight<C, R>): void {
    const { operations } = flight
    flight.proposals = flight.proposals.filter((_, i) => operations[i] !== undefined)
    flight.batch = this.batchOf(flight.proposals, operations)
    flight.operations = operations.filter((operation) => operation !== undefined)
  }

  /** A leader was elected, or the node restarted. All waiting requests are repeated immediately. */
  kick(): void {
    for (const flight of this.flights) flight.due = 0
    this.openDue = 0
    this.reads.kick()
    this.tick()
  }

  /** The node has permanently ended. */
  stop(): void {
    if (this.isStopped) return
    this.isStopped = true
    for (const flight of this.flights) {
      if (flight.isDone) continue
      this.giveUp(flight, flight.open > 0 ? unknown("Stopped") : unavailable("Stopped"))
    }
    for (const { flight } of this.recording?.takeThrough(Infinity) ?? []) this.giveUp(flight, unknown("Stopped"))
    for (const operation of [this.small, this.short, this.long].flatMap((waiting) => waiting.expire(Infinity))) {
      this.settle(operation, unavailable("Stopped"))
    }
    this.reads.stop()
  }
}
