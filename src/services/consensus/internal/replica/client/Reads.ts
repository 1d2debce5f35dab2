/**
 * Reads of a replicated state machine at its own node. A read that starts during a confirmation waits for the next one,
 * so one round of messages serves any number of reads.
 *
 * @internal
 */
import * as Exit from "effect/Exit"
import type { ReadLevel, ReadOptions } from "../../../ReplicatedStateMachine.js"
import { Unavailable } from "../../../ReplicatedStateMachine.js"
import type { Versioned } from "../batch.js"
import type { ClientOptions, Port } from "./port.js"
import { backoff, oncePerTurn, Patience } from "./timing.js"

interface Reader<S> {
  readonly f: (state: S, revision: number) => unknown
  readonly onDone: (outcome: Exit.Exit<unknown, Unavailable>) => void
  readonly deadline: number
  /** Whether a lease is sufficient. */
  readonly byLease: boolean
  readonly isBrief: boolean
}

/** The reads that one confirmation serves. */
interface Group<S> {
  readers: ReadonlyArray<Reader<S>>
  readonly begun: number
  attempts: number
  /** The attempts since the last reply. */
  unanswered: number
  due: number
}

const byRound = { _tag: "Read" } as const
const byLease = { _tag: "Read", byLease: true } as const

/** Maximum number of simultaneous confirmations. With more than one, a read does not always wait for two rounds. */
const maxInflight = 4

/**
 * Set `isBrief` if the function of a read returns no part of the state that later commands could change. Other reads
 * make these commands copy what they change.
 *
 * @internal
 */
export interface BriefOptions extends ReadOptions {
  readonly isBrief?: boolean
  /** A local read that is served also while the node has a rival, because its result reaches no caller as an answer. */
  readonly despiteRival?: boolean
}

/** @internal */
export const briefly = (options?: ReadOptions): BriefOptions => ({ ...options, isBrief: true })

/** @internal */
export class Reads<S, C, R> {
  /** The highest index that this node's commands and reads saw. */
  seen = 0
  private forming: Array<Reader<S>> = []
  private groups: ReadonlyArray<Group<S>> = []
  /** Sequential reads that wait until the local state is recent enough. */
  private behind: Array<{ readonly reader: Reader<S>; readonly index: number }> = []
  private readonly flushSoon = oncePerTurn((run) => this.port.soon(run), () => this.pump())
  private isStopped = false
  private refusal: Unavailable["reason"] = "NoLeader"
  size = 0

  private readonly patience: Patience

  /** `shown` is the state that readers get. It may be older than that of the node (`Recorder.ts`). */
  constructor(
    private readonly port: Port<S, C, R>,
    private readonly options: ClientOptions,
    readonly shown: () => { readonly applied: number; readonly machine: Versioned<S> } | undefined
  ) {
    this.patience = new Patience(options.attemptMillis)
  }

  /** A command of this node was answered at this index. */
  saw(index: number): void {
    if (index > this.seen) this.seen = index
  }

  read<A>(
    f: (state: S, revision: number) => A,
    onDone: (outcome: Exit.Exit<A, Unavailable>) => void,
    level: ReadLevel = "linearizable",
    timeoutMillis = this.options.timeoutMillis,
    isBrief = false
  ): void {
    if (this.isStopped) return onDone(unavailable("Stopped"))
    const mayWait = level !== "stale" || this.shown() === undefined
    if (mayWait && this.size >= this.options.maxPending) return onDone(unavailable("Overloaded"))
    const reader: Reader<S> = {
      f,
      onDone: onDone as Reader<S>["onDone"], // it receives what f returned
      deadline: this.port.now() + timeoutMillis,
      byLease: level === "lease",
      isBrief
    }
    this.size++
    if (level === "linearizable" || level === "lease") {
      this.forming.push(reader)
      this.port.busy()
      return this.flushSoon()
    }
    const state = this.shown()
    if (state !== undefined && (level === "stale" || state.applied >= this.seen)) return this.serve([reader])
    this.behind.push({ reader, index: level === "stale" ? 0 : this.seen })
    this.port.busy()
  }

  private pump(): void {
    if (this.isStopped || this.forming.length === 0 || this.groups.length >= maxInflight) return
    const group: Group<S> = { readers: this.forming, begun: this.port.now(), attempts: 0, unanswered: 0, due: 0 }
    this.forming = []
    this.groups = [...this.groups, group]
    this.attempt(group)
  }

  private attempt(group: Group<S>): void {
    const now = this.port.now()
    const number = ++group.attempts
    group.due = now + this.patience.of(++group.unanswered)
    const request = group.readers.every(({ byLease }) => byLease) ? byLease : byRound
    const verdict = this.port.request(request, (reply) => {
      if (!this.groups.includes(group)) return
      group.unanswered = 0
      const applied = this.port.state()?.applied
      if (reply?._tag === "Readable" && applied !== undefined) {
        this.drop(group)
        this.patience.answered(this.port.now() - group.begun)
        if (this.shown()?.applied === applied) this.serve(group.readers)
        else this.postpone(group.readers, applied)
        return this.flushSoon()
      }
      if (reply?._tag === "Overloaded" || reply?._tag === "NotLeader") {
        this.refusal = reply._tag === "Overloaded" ? "Overloaded" : "NoLeader"
      }
      if (number === group.attempts) group.due = this.port.now() + backoff(number)
    })
    if (verdict === "stopped") this.stop()
    if (verdict !== "overloaded") return
    group.unanswered = 0
    group.due = now + backoff(number)
  }

  /** Gives the current local state to the readers. */
  private serve(readers: ReadonlyArray<Reader<S>>): void {
    const state = this.shown()
    if (state === undefined) return this.postpone(readers, this.seen)
    const { applied, machine } = state
    this.saw(applied)
    if (!readers.every(({ isBrief }) => isBrief)) this.port.keep?.()
    for (const [i, reader] of readers.entries()) {
      let outcome: Exit.Exit<unknown>
      try {
        outcome = Exit.succeed(reader.f(machine.state, machine.revision))
      } catch (error) {
        outcome = Exit.die(error)
      }
      if (this.port.state() === undefined) return this.postpone(readers.slice(i), applied)
      this.settle(reader, outcome)
    }
  }

  /** The readers wait for a state that is as recent as this index, because the present one is damaged or not recorded. */
  private postpone(readers: ReadonlyArray<Reader<S>>, index: number): void {
    for (const reader of readers) this.behind.push({ reader, index })
    this.port.busy()
  }

  private drop(group: Group<S>): void {
    this.groups = this.groups.filter((other) => other !== group)
  }

  private settle(reader: Reader<S>, outcome: Exit.Exit<unknown, Unavailable>): void {
    this.size--
    reader.onDone(outcome)
  }

  /** The local state has advanced. */
  advanced(applied: number): void {
    if (this.behind.length === 0) return
    const ready = this.behind.filter(({ index }) => index <= applied)
    if (ready.length === 0) return
    this.behind = this.behind.filter(({ index }) => index > applied)
    this.serve(ready.map(({ reader }) => reader))
  }

  tick(now: number): void {
    const late = (reader: Reader<S>) => reader.deadline <= now
    let ended: Array<Reader<S>> = [
      ...this.forming.filter(late),
      ...this.behind.map(({ reader }) => reader).filter(late)
    ]
    this.forming = this.forming.filter((reader) => !late(reader))
    this.behind = this.behind.filter(({ reader }) => !late(reader))
    for (const group of this.groups) {
      ended = ended.concat(group.readers.filter(late))
      group.readers = group.readers.filter((reader) => !late(reader))
      if (group.readers.length === 0) this.drop(group)
      else if (group.due <= now) this.attempt(group)
    }
    for (const reader of ended) this.settle(reader, unavailable(this.refusal))
    this.pump()
  }

  kick(): void {
    for (const group of this.groups) group.due = 0
  }

  stop(): void {
    if (this.isStopped) return
    this.isStopped = true
    const ended = [
      ...this.forming,
      ...this.behind.map(({ reader }) => reader),
      ...this.groups.flatMap(({ readers }) => readers)
    ]
    this.forming = []
    this.behind = []
    this.groups = []
    for (const reader of ended) this.settle(reader, unavailable("Stopped"))
  }
}

const unavailable = (reason: Unavailable["reason"]) => Exit.fail(new Unavailable({ reason }))
