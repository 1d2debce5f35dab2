/**
 * The shutdown of a node, for all kinds of background work.
 *
 * A program closes the layers of its workflows and workers, and the services that only they use, before its node. So the shutdown
 * begins when the first such layer closes: the host hands over its actors and takes no new work, and each layer waits for its
 * running work. They all share one deadline. A layer can also close while its program goes on, so the node resumes its work if it
 * has not been stopped a while later.
 */
import * as Effect from "effect/Effect"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import * as Durations from "../../../../time/Durations.js"
import * as Standstill from "../../../../time/Standstill.js"
import type { Settings } from "../settings.js"
import type { Tasks } from "./Tasks.js"
import { secondsOf } from "./Waits.js"

const kinds = ["job", "workflow execution", "queue item"] as const
export type Kind = typeof kinds[number]

export interface Running {
  /** Called if the work has not ended at the deadline. */
  cutOff(): void
}

/** The work that uses the services of one layer. */
export class RunningWork {
  readonly all = new Set<Running>()
  private onEmpty: (() => void) | undefined = undefined

  /** Counts the work until the result is called. */
  add(work: Running): () => void {
    this.all.add(work)
    return () => {
      this.all.delete(work)
      if (this.all.size === 0) this.onEmpty?.()
    }
  }

  /** Only one fiber may wait. */
  readonly empty: Effect.Effect<void> = Microtask.callback((resume) => {
    if (this.all.size === 0) resume(Effect.void)
    else this.onEmpty = () => resume(Effect.void)
  })

  /** Waits for the work for at most `millis`, and cuts off what is left. It does not wait for the finalizers of that. */
  finish(millis: number): Effect.Effect<void> {
    const atDeadline = Effect.map(Standstill.deadline(Math.max(0, millis)), () => {
      for (const running of this.all) running.cutOff()
    })
    const wait = Effect.raceFirst(Effect.interruptible(this.empty), Effect.interruptible(atDeadline))
    // the closing fiber may have been interrupted, so the race needs one of its own
    return this.all.size === 0
      ? Effect.void
      : Effect.asVoid(Effect.flatMap(Microtask.forkDetach(wait), Microtask.awaitFiber))
  }
}

/** The next layer begins to close within this time, so no new work starts between the two. */
export const gapMillis = 250

/** The other finalizers of the application get at least this time before the node itself stops. */
const minLingerMillis = 5_000

/** A handover that begins after the deadline still gets this time for the handlers of its actors. */
const minHandoverMillis = 1_000

/** A stop that waits for longer than this says why. */
const silentMillis = 1_000

export class Shutdown {
  /** Called when `hasBegun` or `holdsWork` may have changed. */
  onChange = (): void => {}
  /** Returns the number of running attempts, which include those of tasks and workflows. */
  countJobs = (): number => 0
  /** Called when a shutdown begins. Each running queue item has one entry. */
  readonly onBegin = new Set<() => void>()
  /** The queue items that the node has taken ahead. Each goes to a worker at once, or back to its queue. */
  readonly unclaimed = new RunningWork()
  /** The monotonic time. It is set while the shutdown lasts. */
  private deadline: number | undefined = undefined
  /** The time that the last shutdown, or the last worker that has stopped by itself, gave its work. */
  private timeout = 0
  private isFinal = false
  private isWithdrawn = false
  private isHolding = false
  private isWaitExplained = false
  private closingLayers = 0
  private timer: AnyFiber | undefined = undefined
  private readonly open = new Microtask.Latch(true)
  private readonly interrupted = new Map<Kind, number>()

  /** `isAlone` says whether no other host takes part in this node's work. */
  constructor(
    private readonly tasks: Tasks,
    private readonly settings: Pick<Settings, "clusterStopTimeout" | "handoverTimeout">,
    private readonly isAlone: () => boolean
  ) {}

  get hasBegun(): boolean {
    return this.deadline !== undefined
  }

  /** True if no new work may start at this node. */
  get holdsWork(): boolean {
    return this.isFinal || this.isWithdrawn || this.isHolding
  }

  /** Waits until new work may start. */
  readonly awaitOpen: Effect.Effect<void> = Effect.suspend(() => this.holdsWork ? this.open.await : Effect.void)

  /** The time that a handover gets if it begins now. */
  get handoverMillis(): number {
    if (this.deadline === undefined) return this.settings.handoverTimeout
    return Math.min(this.timeout, Math.max(this.deadline - this.tasks.now(), minHandoverMillis))
  }

  /** The monotonic time at which all jobs must have ended. Until the node itself stops, they have no such limit. */
  get finalDeadline(): number {
    return this.isFinal ? this.deadline! : Infinity // `finalize` has set it
  }

  /** Says whether other hosts take this host's actors because of the shutdown. */
  setWithdrawn(isWithdrawn: boolean): void {
    this.isWithdrawn = isWithdrawn
    this.changed()
  }

  /** Closes a layer, which begins the shutdown. */
  close(work: RunningWork): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.tasks.isStopped) return Effect.void
      const left = this.begin() - this.tasks.now()
      this.closingLayers++
      this.isHolding ||= work.all.size > 0
      this.changed()
      this.explainWaitLater()
      return Effect.map(work.finish(left), () => {
        if (--this.closingLayers === 0) this.resumeLater()
      })
    })
  }

  /** Gives the items of workers that stop their time, and holds no other work back. During a shutdown they share its deadline. */
  drain(work: RunningWork): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.hasBegun || this.tasks.isStopped) return this.close(work)
      return work.finish(this.chooseTimeout())
    })
  }

  /** Call it when the node itself stops. */
  finalize(): void {
    this.begin()
    this.isFinal = true
    this.changed()
    this.explainWaitLater()
  }

  /** Call it when a layer is built, which shows that the program goes on. */
  resume(): void {
    if (!this.hasBegun || this.isFinal || this.closingLayers > 0) return
    this.stopTimer()
    this.deadline = undefined
    this.isHolding = false
    this.isWaitExplained = false
    this.changed()
    this.tasks.run(this.report)
  }

  noteInterrupted(kind: Kind): void {
    // a handover without a shutdown has no last moment, so its line follows after a while
    if (this.interrupted.size === 0 && !this.hasBegun) {
      this.after(minHandoverMillis, () => this.hasBegun || this.tasks.run(this.report))
    }
    this.interrupted.set(kind, (this.interrupted.get(kind) ?? 0) + 1)
  }

  /** Logs the work that was interrupted since the last report. */
  readonly report: Effect.Effect<void> = Effect.suspend(() => {
    const counts = kinds.flatMap((kind) => {
      const count = this.interrupted.get(kind)
      return count === undefined ? [] : `${count} ${kind}${count === 1 ? "" : "s"}`
    })
    this.interrupted.clear()
    if (counts.length === 0) return Effect.void
    return ObservedLog.warning(
      `durable actors: a handover has interrupted ${counts.join(", ")}. That work runs again, except for tasks ` +
        `that run at most once. To let it finish, raise handoverTimeout (SYNOD_HANDOVER_TIMEOUT), which is ${
          secondsOf(this.timeout || this.settings.handoverTimeout)
        }`
    )
  })

  private get runningCount(): number {
    return this.countJobs() + this.onBegin.size
  }

  /** Logs one line for each shutdown that keeps waiting for work. */
  private explainWaitLater(): void {
    if (this.runningCount === 0) return
    this.after(silentMillis, () => {
      const count = this.runningCount
      const left = (this.deadline ?? 0) - this.tasks.now()
      const isWaiting = (this.isFinal || this.closingLayers > 0) && count > 0 && left > 0
      if (!isWaiting || this.isWaitExplained) return
      this.isWaitExplained = true
      const work = count === 1 ? "piece" : "pieces"
      this.tasks.run(Effect.logInfo(
        `durable actors: the stop waits for ${count} ${work} of running work, for at most ${secondsOf(left)} more. ` +
          "A kill loses nothing: that work then runs again, or becomes a dead letter if it runs at most once. " +
          "handoverTimeout (SYNOD_HANDOVER_TIMEOUT) sets this time"
      ))
    })
  }

  private begin(): number {
    this.stopTimer()
    if (this.deadline !== undefined) return this.deadline
    this.deadline = this.tasks.now() + this.chooseTimeout()
    for (const f of this.onBegin) f()
    return this.deadline
  }

  private chooseTimeout(): number {
    const { clusterStopTimeout, handoverTimeout } = this.settings
    return this.timeout = this.isAlone() ? handoverTimeout : clusterStopTimeout
  }

  private changed(): void {
    if (this.holdsWork) this.open.closeUnsafe()
    else this.open.openUnsafe()
    this.onChange()
  }

  private resumeLater(): void {
    if (this.tasks.mode.pace(gapMillis) === 0) return this.tasks.soon(() => this.resume())
    this.timer = this.after(gapMillis, () => {
      // the finalizers of interrupted work may still keep its layer open
      this.isHolding &&= this.interrupted.size > 0
      this.changed()
      // the longer default of a cluster is for running work, and must not keep a program that goes on from its work
      const left = Math.min((this.deadline ?? 0) - this.tasks.now(), this.settings.handoverTimeout)
      this.timer = this.after(Math.max(left, minLingerMillis), () => this.resume())
    })
  }

  private after(millis: number, f: () => void): AnyFiber | undefined {
    return this.tasks.run(Durations.sleep(millis), (exit) => exit._tag === "Success" && f())
  }

  private stopTimer(): void {
    if (this.timer !== undefined) interrupt(this.timer)
    this.timer = undefined
  }
}
