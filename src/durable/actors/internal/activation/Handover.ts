/**
 * The handover of a partition. A running handler cannot move, so the partition must wait for it, but its other actors must not.
 * A gate therefore decides which items of the mailboxes may begin:
 *
 * ```
 * closed --nothing runs--> the partition moves
 *  |  ^
 *  v  | those handlers and finalizers have ended
 * open    when some still run after a short window
 * ```
 * Whatever the gate holds back has not begun, so its sender turns to the next owner without a risk.
 */
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import type { Feature, Partition } from "../Feature.js"
import type { Environment } from "../partition/Environment.js"
import type { Activation } from "./Activation.js"
import { interruptOf, isInAttempt, waitOf } from "./Lifecycle.js"
import type { Stops } from "./Stops.js"

export interface Moving extends Partition {
  readonly actors: ReadonlyMap<string, Activation>
}

/** What a handover does to its node. */
export interface Mover {
  readonly env: Environment
  readonly stops: Stops
  readonly features: ReadonlyArray<Feature>
  /** Stops an actor so that its finalizers run. Its waiting items pass to a new activation. */
  restart(actor: Activation): void
  /** Interrupts what still runs, and gives the partition up. */
  move(partition: Moving): void
}

/** The longest time for which the gate stays closed at once. */
const maxWindowMillis = 300

const classOf = ({ type }: Activation, tag = ""): string => `${type.name}/${tag}`

export class Handover {
  /** A host without a successor hands all partitions over together, because a handler in one may call an actor in another. */
  readonly partitions = new Set<Moving>()
  readonly since: number
  readonly deadline: number
  /** The actors whose handlers or finalizers were running when the gate was last closed. */
  busy: ReadonlyArray<Activation> = []
  private readonly window: number
  /** Undefined if the gate has been opened since. */
  private closedAt: number | undefined
  private isDelayed = false
  /** The gate is open while one of these returns true. */
  private blockers: Array<() => boolean> = []
  /** True if the gate has been opened for slow finalizers. Those that run later belong to actors that were served since. */
  private hasWaitedForStops = false
  /** What would keep the partition from ever being quiet, and so waits for the next owner: actors, and classes of messages. */
  private readonly held = { actors: new Set<string>(), classes: new Set<string>() }
  /** For each class of messages, how many steps have begun during this handover, and how many of those were slow. */
  private readonly steps = new Map<string, { begun: number; slow: number }>()
  private isCheckDue = false
  private timer: AnyFiber | undefined = undefined

  constructor(private readonly mover: Mover) {
    const { shutdown: { handoverMillis }, tasks } = mover.env
    this.closedAt = this.since = tasks.now()
    this.deadline = this.since + handoverMillis
    this.window = Math.min(maxWindowMillis, handoverMillis / 4)
    this.poll()
  }

  /**
   * Not every end of a handler or of a delay is announced, and the window and the deadline end by time. After the deadline the
   * partitions only wait for their last commits, which may take as long as an outage of the store, so the polls become rarer.
   */
  private poll(): void {
    const { tasks } = this.mover.env
    const millis = Math.max(1, this.window / 3, (tasks.now() - this.deadline) / 4)
    this.timer = tasks.run(Durations.sleep(millis), (exit) => {
      if (exit._tag === "Failure") return
      this.poll()
      this.guard(() => {
        this.check()
        this.serve()
      })
    })
  }

  private guard(f: () => void): void {
    this.mover.env.tasks.guard(f, { abort: () => this.partitions.forEach(({ epoch }) => epoch.abort()) })
  }

  /** Call it when the epoch of a partition has ended. */
  delete(partition: Moving): void {
    this.partitions.delete(partition)
    if (this.partitions.size === 0 && this.timer !== undefined) interrupt(this.timer)
  }

  /** Call it when something may have ended for which the handover waits. */
  poke(): void {
    if (this.isCheckDue) return
    this.isCheckDue = true
    this.mover.env.tasks.soon(() => {
      this.isCheckDue = false
      this.guard(() => this.check())
    })
  }

  onBegin(actor: Activation, tag: string): void {
    this.steps.getOrInsertComputed(classOf(actor, tag), () => ({ begun: 0, slow: 0 })).begun++
  }

  /** It closes in the instant in which the last blocker ends, or the next slow message of that actor would begin. */
  private get isOpen(): boolean {
    while (this.blockers.at(-1)?.() === false) this.blockers.pop()
    return this.isDelayed || this.blockers.length > 0
  }

  /**
   * True if an idle actor may begin its next item. It serves its mailbox in order, so a held item also holds those behind it,
   * unless a running step waits for one of them.
   */
  admits(actor: Activation, isAwaited: boolean): boolean {
    if (!this.isOpen) return false
    const { actors, classes } = this.held
    const tag = actor.mailbox.first?.message?.tag
    return isAwaited || tag === undefined ||
      !(actors.has(actor.key) || classes.has(classOf(actor)) || classes.has(classOf(actor, tag)))
  }

  private get actors(): ReadonlyArray<Activation> {
    return [...this.partitions].flatMap(({ actors }) => [...actors.values()])
  }

  private serve(): void {
    for (const actor of this.actors) if (actor.mailbox.length > 0) this.mover.env.scheduler.add(actor)
  }

  private check(): void {
    const { mover } = this
    const now = mover.env.tasks.now()
    if (now >= this.deadline) return this.move()
    // the other actors end their steps and run their finalizers in the last window, so that the deadline cuts off none of those
    const isLastWindow = now >= this.deadline - this.window
    const isDelayed = [...this.partitions].some(({ epoch }) =>
      mover.features.some((one) => one.delaysHandover?.(epoch))
    )
    this.isDelayed = isDelayed && !isLastWindow
    if (isLastWindow) this.blockers = []
    if (this.isOpen) {
      if (this.closedAt !== undefined) this.serve()
      this.closedAt = undefined
      return
    }
    this.closedAt ??= now
    const running = this.actors.filter(({ status }) => isInAttempt(status))
    const isReleased = (running.length === 0 || isLastWindow) && this.release()
    const stopping = [...this.partitions].flatMap(({ epoch }) => mover.stops.of(epoch))
    this.busy = [...running, ...stopping]
    if (isReleased && this.busy.length === 0 && !isDelayed) return this.move()
    if (now - this.closedAt >= this.window && !isLastWindow) this.open(running, stopping, now)
    this.serve()
  }

  /** Runs the finalizers of the actors that have no running handler. Returns false if some must wait for a commit. */
  private release(): boolean {
    let isComplete = true
    for (const actor of this.actors) {
      const { attempts, epoch, memory, status } = actor
      const hasFinalizers = attempts.resources?.hasFinalizers === true || interruptOf(status) !== undefined
      if (isInAttempt(status) || !hasFinalizers) continue
      // the gate may open again, and the next activation must then find the last step of this one in the store
      if (memory.ticket > epoch.committed) {
        if (isComplete) epoch.step({ onCommitted: () => this.poke() })
        isComplete = false
        continue
      }
      // the delay before its next attempt ends with the activation, so the actor would otherwise try again and again
      if (status._tag !== "Idle") this.held.actors.add(actor.key)
      this.mover.restart(actor)
    }
    return isComplete
  }

  /**
   * Serves the other actors until these have ended. Slow work that has begun during this handover would probably begin again each
   * time, so its actor waits for the next owner. So does a class of messages whose steps are mostly slow, and a type whose
   * finalizers are slow again.
   */
  private open(running: ReadonlyArray<Activation>, stopping: ReadonlyArray<Activation>, now: number): void {
    const { held, mover: { stops } } = this
    for (const actor of running) {
      const { current, status } = actor
      const { since } = waitOf(status)!
      const tag = current?.message?.tag
      const counts = since > this.since && now - since >= this.window ? this.steps.get(classOf(actor, tag)) : undefined
      if (counts !== undefined) {
        held.actors.add(actor.key)
        if (++counts.slow >= Math.max(2, counts.begun / 2)) held.classes.add(classOf(actor, tag))
      }
      // a step that reads rows after its handler has a new status, but the same item
      this.blockers.push(() => isInAttempt(actor.status) && actor.current === current)
    }
    for (const actor of stopping) {
      if (this.hasWaitedForStops) held.classes.add(classOf(actor))
      held.actors.add(actor.key)
      this.blockers.push(() => stops.has(actor))
    }
    this.hasWaitedForStops ||= stopping.length > 0 && running.length === 0
    if (this.blockers.length > 0) this.closedAt = undefined
  }

  private move(): void {
    for (const partition of this.partitions) if (partition.epoch.status === "serving") this.mover.move(partition)
  }
}
