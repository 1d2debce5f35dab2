/** The controls of the node in a replay. They hold each piece of work until the director releases it. */
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { ControlsService, HeldBy } from "../../../../durable/actors/internal/partition/Controls.js"
import type { Environment } from "../../../../durable/actors/internal/partition/Environment.js"
import type { Delivery } from "../../../../durable/actors/internal/partition/Epoch.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { waitOf } from "../tasks/host.js"
import { centuryMillis } from "../tasks/job.js"
import { earlierFailuresOf, type Wait } from "../tasks/Task.js"
import { type LiveTask, take } from "./LiveTask.js"

/** A call outlives the wait of its caller, as a message in the network does. */
export interface LiveCall {
  readonly body: Uint8Array
  result?: Exit.Exit<records.Outcome, unknown>
  isLost?: boolean
}

/** What identifies each kind of held work, and what lets it go on. */
interface Kinds {
  delivery: [Delivery, () => void]
  reminder: [key: string, (row: records.ReminderRow) => void]
  wake: [actorKey: string, () => void]
  attempt: [jobKey: string, () => void]
  giveUp: [jobKey: string, () => void]
}

interface Held<Kind extends keyof Kinds> {
  readonly epoch: HeldBy
  readonly value: Kinds[Kind][0]
  readonly release: Kinds[Kind][1]
}

interface Scene {
  readonly env: Environment
  readonly task: LiveTask
  readonly today: number
  clockOf(sleep: (duration: Duration.Duration) => Effect.Effect<void>): Clock.Clock
}

/** A long outage comes before this attempt of a job, and ends a Schedule that is bounded by time. */
const lateAttempt = 64

export class Holds implements ControlsService {
  readonly held: { readonly [Kind in keyof Kinds]: Array<Held<Kind>> } = {
    delivery: [],
    reminder: [],
    wake: [],
    attempt: [],
    giveUp: []
  }
  /** The partitions whose commits do not reach the store. */
  readonly stalled = new Set<number>()
  /** The activations of former owners. */
  readonly stranded = new Set<object>()
  readonly calls = new Map<Wait, LiveCall>()
  /** Set while a transaction ends: the number of its earlier attempts that the check has left out. */
  skippedAttempts: number | undefined = undefined
  /** What the next call of each fiber must wait for before it leaves. */
  private readonly gates = new Map<unknown, Effect.Effect<void, unknown>>()

  constructor(private readonly scene: Scene) {}

  private hold<Kind extends keyof Kinds>(kind: Kind, held: Held<Kind>): boolean {
    this.held[kind].push(held)
    return true
  }

  /** Removes held work, and returns it. What an ended epoch has held is gone. */
  take<Kind extends keyof Kinds>(kind: Kind, matches: (value: Kinds[Kind][0]) => boolean): Held<Kind> | undefined {
    return take(this.held[kind], ({ epoch, value }) => epoch.isOpen && matches(value))
  }

  holdDelivery(epoch: HeldBy, value: Delivery, release: () => void): boolean {
    return this.hold("delivery", { epoch, value, release })
  }

  holdReminder(epoch: HeldBy, value: string, release: (row: records.ReminderRow) => void): boolean {
    return this.hold("reminder", { epoch, value, release })
  }

  holdWake(epoch: HeldBy, value: string, release: () => void): boolean {
    return this.hold("wake", { epoch, value, release })
  }

  holdAttempt(epoch: HeldBy, value: string, release: () => void): boolean {
    return this.hold("attempt", { epoch, value, release })
  }

  holdGiveUp(epoch: HeldBy, value: string, release: () => void): boolean {
    return this.hold("giveUp", { epoch, value, release })
  }

  /** A wake is a task of the model, so none happens between two tasks. */
  allowsWake(): boolean {
    return this.scene.task.input !== undefined
  }

  timeOfDay(): number {
    return Math.max(this.scene.today, this.scene.task.lastTime ?? 0)
  }

  /** The time for which an attempt is held does not count for its Schedule. */
  timeOfFailure(earlier: records.Failures | undefined, count: number): number {
    const { delay = 0, lastAt = 0 } = earlier ?? {}
    return lastAt + delay + (count === lateAttempt ? centuryMillis : 0)
  }

  earlierFailures(): number {
    return this.skippedAttempts ?? earlierFailuresOf(this.scene.task.input)
  }

  /** Timeouts and the delays of a supervision belong to their task. */
  run<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { scene, scene: { task } } = this
    // what follows a commit, such as the start of a transaction, belongs to the node
    if (task.input === undefined || (task.commits === undefined && task.step?.outcome === "succeeded")) return effect
    return Effect.provideService(effect, Clock.Clock, scene.clockOf((duration) => task.sleep(duration, false)))
  }

  beforeRead(): Effect.Effect<void> {
    return Effect.void
  }

  /** A step waits before it takes effect. */
  beforeCommit(): Effect.Effect<void> | undefined {
    const { commits } = this.scene.task
    return commits && Microtask.callback<void>((resume) => void commits.push(() => resume(Effect.void)))
  }

  /** A step that has failed changes nothing in memory, so only its commit waits. */
  holdStep(release: () => void): boolean {
    return this.scene.task.commits?.push(release) !== undefined
  }

  isStalled(partition: number): boolean {
    return this.stalled.has(partition)
  }

  isStranded(actor: object): boolean {
    return this.stranded.has(actor)
  }

  /** A caller can give up while its call is behind a send, so the wait becomes a part of the call. */
  gate<E>(partition: number, wait: () => Effect.Effect<void, E>): Effect.Effect<void, E> {
    const { input, isStray } = this.scene.task
    // a job calls without a commit while it believes in its lease
    const isLeased = input?._tag === "Job" && (isStray || this.stalled.has(partition))
    // a transaction has a gate for each part
    const earlier = this.gates.get(Fiber.getCurrent())
    if (!isLeased) this.gates.set(Fiber.getCurrent(), earlier === undefined ? wait() : Effect.andThen(earlier, wait()))
    return Effect.void
  }

  call<E>(body: Uint8Array, send: () => Effect.Effect<records.Outcome, E>): Effect.Effect<records.Outcome, E> {
    return Effect.suspend(() => {
      const wait = waitOf(records.body.decode(body))!
      const call = this.send(body, Effect.flatMap(this.gates.get(Fiber.getCurrent()) ?? Effect.void, send))
      this.gates.delete(Fiber.getCurrent())
      this.calls.set(wait, call)
      // the director gives a call only results that a real one can have
      return Effect.flatMap(this.scene.task.wait(wait), () => call.result as Exit.Exit<records.Outcome, E>)
    })
  }

  send(body: Uint8Array, sending: Effect.Effect<records.Outcome, unknown>): LiveCall {
    const call: LiveCall = { body }
    this.scene.env.tasks.run(sending, (result) => call.result ??= result)
    return call
  }
}
