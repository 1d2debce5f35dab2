/**
 * The supervision of a group of actors. One ordered list of children gives the start order, the reverse stop order, and
 * the children after a crashed one.
 *
 * When an instance of a child ends, the child has the status GATED until the group has decided. One fiber handles these
 * ends one after the other. In a one-for-one group, each child has such a fiber of its own.
 *
 * A child may be a group itself. Its restart ends and begins the instances below it, and keeps their cells, so their refs
 * and mailboxes last. Meanwhile it is GATED and restarts nothing, because the fiber of the group above does all the work.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Microtask from "../../fibers/Microtask.js"
import * as Durations from "../../time/Durations.js"
import { ActorFailed } from "../ActorError.js"
import type { Reason } from "../DeathWatch.js"
import { supervise } from "./actorFiber.js"
import { threaded } from "./behavior.js"
import type { Awaited, Cell, GroupLifecycle } from "./Cell.js"
import { Children } from "./Children.js"
import { crash } from "./escalation.js"
import { type AnyFiber, fork, interrupt } from "./fiber.js"
import { beginInstance, endBeforeRestart, endIfStopped, finish, isBeginning, stop, stopAndWait } from "./Lifecycle.js"
import { forgetOwed } from "./MailboxSlowPath.js"
import { Restarts } from "./Restarts.js"
import { check, checkAll } from "./stalls.js"
import { CLOSED, GATED, IDLE } from "./Status.js"
import type { AnyGroup, AnySpec, Restart } from "./types.js"

const stopped: Reason = { _tag: "Stopped" }

/** The supervision of each cell that stands for a group. */
const groups = new WeakMap<Cell, GroupImpl>()

export class GroupImpl implements GroupLifecycle {
  private readonly restarts = new Map<Cell, Restart>()
  /** The significant children. Their final termination can stop the group. */
  private readonly significant = new Set<Cell>()
  /** The ended children about which the group has not decided yet, with their reasons. */
  private readonly ended = new Map<Cell, Reason>()
  /** The children that the group has told to end their instances. */
  private readonly leaving = new Set<Cell>()
  private readonly waiters = new Map<Cell, (isFine: boolean) => void>()
  /** The limit of all children together, and the backoff of children that restart together. */
  private shared: Restarts
  /** Whether the first start is in progress. Children that restart together wait for its end. */
  private isStarting = true
  private worker: AnyFiber | undefined = undefined
  /** What the children that restart together are waiting for: instances that have to end, or one that has to begin. */
  private ending: ReadonlyArray<Cell> = []
  private beginning: Cell | undefined = undefined

  /** The routees of a pool stop concurrently, and each has a limit of crashes of its own. */
  constructor(private readonly cell: Cell, private readonly group: AnyGroup, private readonly isPool: boolean) {
    this.shared = new Restarts(group, cell.system.now)
    groups.set(cell, this)
    cell.more.onFinish = () => this.onFinish()
    cell.children = new Children<Cell>()
    if (isPool) cell.children.independent = "all"
    else if (group.strategy !== "one-for-one") cell.children.independent = "none"
  }

  /** Equal children on threads start together, because each takes long, and on another core. */
  get concurrency(): "unbounded" | 1 {
    const { children, strategy } = this.group
    const [first, ...others] = new Set(children.map((spec) => typeof spec === "function" ? undefined : spec.behavior))
    const isOfThreads = first !== undefined && "definition" in first && threaded.has(first.definition)
    return strategy === "one-for-one" && isOfThreads && others.length === 0 ? "unbounded" : 1
  }

  adopt(child: Cell, spec: AnySpec): void {
    child.group = this
    this.restarts.set(child, spec.restart ?? "permanent")
    if (spec.significant === true) this.significant.add(child)
    this.beginning = child
  }

  onStarted(): void {
    this.isStarting = false
    this.beginning = undefined
    if (this.group.strategy !== "one-for-one" && this.ended.size > 0) this.startWork()
  }

  restartsAfter(child: Cell, reason: Reason): boolean {
    const restart = this.restarts.get(child)
    return restart === "permanent" || (restart === "transient" && reason._tag === "Failed")
  }

  onExit(child: Cell, reason: Reason): void {
    child.status = GATED
    const hasLeft = this.leaving.delete(child) && reason._tag === "Stopped"
    if (!hasLeft && !this.restartsAfter(child, reason)) return finish(child, reason)

    forgetOwed(child, reason) // the siblings that end first may be waiting for these answers
    check(child)
    if (!hasLeft) this.ended.set(child, reason)
    this.wake(child, hasLeft ? "fine" : "crashed")
    if (!hasLeft) this.react(child, reason)
  }

  /** A group that stops restarts nothing but the children that drain. */
  onDrain(child: Cell): void {
    if (this.cell.status !== CLOSED || child.extras?.supervisor !== undefined) return
    this.restartAlone(child, this.ended.get(child) ?? stopped)
  }

  gone(child: Cell): void {
    this.restarts.delete(child)
    this.ended.delete(child)
    this.leaving.delete(child)
    this.wake(child, "fine")
    if (!this.significant.delete(child)) return
    if (this.group.autoShutdown === "any" || this.significant.size === 0) {
      stop(this.cell, this.cell.options.shutdownMillis)
    }
  }

  addAwaited(child: Cell, awaited: Awaited): void {
    const { cell } = this
    if (cell.status !== GATED && child.extras?.supervisor !== undefined) return // it restarts alone
    if (cell.status === CLOSED) {
      for (let younger = child.younger; younger !== undefined; younger = younger.younger) awaited.ending.push(younger)
      return
    }
    for (const other of this.ending) awaited.ending.push(other)
    let { beginning } = this
    while (beginning !== undefined && groups.has(beginning)) beginning = groups.get(beginning)!.beginning
    if (beginning !== undefined && isBeginning(beginning)) awaited.beginning.push(beginning)
    if (cell.status === GATED) cell.group?.addAwaited?.(cell, awaited)
  }

  // ---- restarting children

  private react(child: Cell, reason: Reason): void {
    if (this.cell.status === GATED) return
    if (this.group.strategy === "one-for-one") return this.restartAlone(child, reason)
    if (child.stopRequested) this.onDrain(child)
    this.startWork()
  }

  /** The backoff of this child does not delay the others. */
  private restartAlone(child: Cell, reason: Reason): void {
    supervise(child, Effect.suspend(() => this.restart(child, reason, "alone")), () => {
      endIfStopped(child)
      // after the group has given up, the child waits for its siblings
      if (child.status === GATED && child.verdict !== undefined) checkAll(child.system)
    })
  }

  private startWork(): void {
    if (!this.isStarting) this.worker ??= fork(this.cell.inherited, this.work, { immediate: false })
  }

  /** Handles the ended children, the eldest first. Those that were restarted with another one have left the list. */
  private readonly work: Effect.Effect<void> = Effect.suspend(() => {
    const isRunning = !this.cell.stopRequested && this.cell.status !== GATED
    const child = isRunning ? this.restarts.keys().find((child) => this.ended.has(child)) : undefined
    if (child !== undefined) return Effect.andThen(this.restart(child, this.ended.get(child)!, "together"), this.work)
    this.worker = undefined
    return Effect.void
  })

  private restart(child: Cell, reason: Reason, how: "alone" | "together"): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { now, pace } = this.cell.system
      const { strategy } = this.group
      const own = strategy === "one-for-one" ? child.more.restarts ??= new Restarts(this.group, now) : this.shared
      const limit = this.isPool ? own : this.shared
      if (this.ended.has(child) && !limit.allows()) return this.giveUp(child, reason)
      own.begin()

      const all = how === "alone" ? [child] : [...this.restarts.keys()]
      const affected = strategy === "one-for-all" ? all : all.slice(all.indexOf(child))
      if (how === "together") this.waitFor(affected)
      for (const other of affected.toReversed()) yield* Effect.andThen(pace.step, this.end(other, reason))
      if (how === "together") this.waitFor([])
      if (!(yield* own.delay(reason._tag === "Failed" ? reason.cause : Cause.empty))) return this.giveUp(child, reason)

      for (const other of affected) {
        yield* pace.step
        if (other !== child && this.restarts.get(other) === "temporary") {
          this.significant.delete(other) // the group ended it
          finish(other, stopped)
          continue
        }
        const hasBegun = yield* how === "alone" ? this.begin(other) : this.beginInTurn(other)
        if (!hasBegun) return // the next crash, which starts the others
      }
      own.complete()
    })
  }

  /**
   * Ends an instance of a child after its current message, or by interruption at its deadline. Then its children,
   * timers and Scope end.
   */
  private end(child: Cell, reason: Reason): Effect.Effect<void> {
    const nested = groups.get(child)
    const rest = (): Effect.Effect<void> => {
      // a child that terminates ends by itself, with `stopping` before its finalizers
      if (child.status === CLOSED || (nested !== undefined && child.stopRequested)) return stopAndWait(child, 0)
      const exit = reason._tag === "Failed" ? Exit.failCause(reason.cause) : Exit.void
      return nested === undefined ? endBeforeRestart(child, exit, reason) : Effect.void
    }
    return Effect.flatMap(nested?.suspend(reason) ?? this.leave(child), rest)
  }

  private leave(child: Cell): Effect.Effect<unknown> {
    const left = this.wait(child, () => {
      if (child.status >= GATED) return this.wake(child, "fine")
      this.leaving.add(child)
      child.leave()
    })
    const late = Effect.map(Durations.sleep(child.options.shutdownMillis), () => child.fiber && interrupt(child.fiber))
    return Effect.suspend(() =>
      child.status >= GATED ? Effect.void : Effect.raceFirst(left, Effect.andThen(late, Effect.never))
    )
  }

  /**
   * Starts the next instance of a child, with its own cause if it crashed itself. Returns false if its `initial` fails,
   * which is the next crash.
   */
  private begin(child: Cell): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      if (child.status === CLOSED) return Effect.succeed(true)
      const own = this.ended.get(child)
      const cause = own?._tag === "Failed" ? own.cause : undefined
      this.ended.delete(child)
      child.verdict = undefined

      const nested = groups.get(child)
      if (nested !== undefined) return Effect.map(nested.resume(cause), () => !this.ended.has(child))
      // a restart from above may meanwhile be waiting for the end of this instance
      const onBegun = () => this.leaving.has(child) ? undefined : this.wake(child, "fine")
      return this.wait(child, () => child.status === CLOSED ? onBegun() : beginInstance(child, cause, onBegun))
    })
  }

  private beginInTurn(child: Cell): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      this.beginning = child
      return Effect.map(this.begin(child), (hasBegun) => {
        this.beginning = undefined
        return hasBegun
      })
    })
  }

  private waitFor(ending: ReadonlyArray<Cell>): void {
    this.ending = ending
    this.beginning = undefined
    if (ending.length > 0) checkAll(this.cell.system)
  }

  private wait(child: Cell, register: () => void): Effect.Effect<boolean> {
    return Microtask.callback<boolean>((resume) => {
      this.wake(child, "crashed") // an earlier restart, which that of the whole group has overtaken
      this.waiters.set(child, (isFine) => resume(Effect.succeed(isFine)))
      register()
    })
  }

  private wake(child: Cell, outcome: "fine" | "crashed"): void {
    const waiter = this.waiters.get(child)
    this.waiters.delete(child)
    waiter?.(outcome === "fine")
  }

  /** The failure is a crash in the group above, or of the actor that has started this group. */
  private giveUp(child: Cell, reason: Reason): void {
    const { cell } = this
    child.verdict = reason
    if (cell.verdict !== undefined) return
    const cause = reason._tag === "Failed" ? reason.cause : Cause.die(new Error(`${child.path} has stopped too often`))
    cell.verdict = { _tag: "Failed", cause }
    if (cell.stopRequested) return
    checkAll(cell.system) // its children now wait for the group above

    const error = new ActorFailed({ address: cell.address, reason: cell.verdict })
    if (this.isStarting) stop(cell, cell.options.shutdownMillis) // the spawn fails
    else if (cell.group !== undefined) cell.group.onExit(cell, { _tag: "Failed", cause: Cause.die(error) })
    else {
      stop(cell, cell.options.shutdownMillis)
      if (cell.parent !== undefined) crash(cell.parent, error)
    }
  }

  // ---- being restarted or stopped

  /** Ends the instances of all children for a restart of this group. */
  private suspend(reason: Reason): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { cell } = this
      if (cell.stopRequested || cell.status === CLOSED) return Effect.void
      cell.status = GATED
      this.stopWork()
      const children = [...this.restarts.keys()]
      for (const { extras } of children) if (extras?.supervisor !== undefined) interrupt(extras.supervisor)
      this.waitFor([cell])

      const end = (child: Cell) =>
        Effect.flatMap(cell.system.pace.step, () => cell.status === CLOSED ? Effect.void : this.end(child, reason))
      return Effect.forEach(children.toReversed(), end, { concurrency: this.isPool ? "unbounded" : 1, discard: true })
    })
  }

  /** Begins all children after `suspend`, with new limits. As at the first start, a failing `initial` fails the group. */
  private resume(cause: Cause.Cause<unknown> | undefined): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { cell } = this
      this.shared = new Restarts(this.group, cell.system.now)
      this.waitFor([])
      cell.system.event({ _tag: "Restarted", address: cell.address, life: ++cell.instance, cause })

      let failed: { readonly child: Cell; readonly reason: Reason } | undefined
      const isOver = () => cell.stopRequested || cell.status === CLOSED
      const begin = (child: Cell) =>
        Effect.gen({ self: this }, function*() {
          yield* cell.system.pace.step
          if (failed !== undefined || isOver()) return
          child.more.restarts = undefined
          if (!(yield* this.beginInTurn(child))) failed ??= { child, reason: this.ended.get(child) ?? stopped }
        })
      yield* Effect.forEach([...this.restarts.keys()], begin, { concurrency: this.concurrency, discard: true })
      if (isOver()) return
      if (failed !== undefined) return this.giveUp(failed.child, failed.reason)

      cell.status = IDLE
      for (const [child, reason] of this.ended) this.react(child, reason)
    })
  }

  private onFinish(): void {
    this.stopWork()
    if (this.cell.fiber !== undefined) interrupt(this.cell.fiber) // it stays parked during a restart
    checkAll(this.cell.system)
  }

  private stopWork(): void {
    if (this.worker !== undefined) interrupt(this.worker)
    this.worker = undefined
  }
}
