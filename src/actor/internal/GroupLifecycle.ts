/**
 * The supervision of a group of actors. One ordered list of children gives the start order, the reverse stop order, and
 * the children after a crashed one.
 *
 * When an instance of a child ends, the child has the status GATED until the group has decided. One fiber handles these
 * ends one after the other.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Microtask from "../../fibers/Microtask.js"
import * as Durations from "../../time/Durations.js"
import type { SpawnError } from "../ActorError.js"
import type { Reason } from "../DeathWatch.js"
import * as Mailbox from "../Mailbox.js"
import * as Supervision from "../Supervision.js"
import { supervise } from "./actorFiber.js"
import { behaviorOf, threaded } from "./behavior.js"
import type { Cell, GroupLifecycle } from "./Cell.js"
import { Children } from "./Children.js"
import { interrupt } from "./fiber.js"
import { beginInstance, endBeforeRestart, endIfStopped, finish, stop } from "./Lifecycle.js"
import { Restarts } from "./Restarts.js"
import { millisOf } from "./SelfImpl.js"
import { CLOSED, GATED } from "./Status.js"
import type { SystemImpl } from "./SystemImpl.js"
import type { ActorRef, AnySpec, ChildrenContext, ChildrenError, GroupRef } from "./types.js"

const stopped: Reason = { _tag: "Stopped" }

/**
 * The result of starting a child again: `failed`, which is the next crash, or `settled`, if it runs or has terminated.
 */
type Begun = "failed" | "settled"

class GroupImpl implements GroupLifecycle {
  private readonly restarts = new Map<Cell, Supervision.Restart>()
  /** The significant children. Their final termination can stop the group. */
  private readonly significant = new Set<Cell>()
  /** The ended children about which the group has not decided yet, with their reasons. */
  private readonly ended = new Map<Cell, Reason>()
  private readonly waiters = new Map<Cell, (outcome: Begun) => void>()
  /** The limit of all children together, and the backoff of children that restart together. */
  private readonly shared: Restarts
  private working = false

  constructor(private readonly cell: Cell, private readonly group: Supervision.Group<ReadonlyArray<AnySpec>>) {
    this.shared = new Restarts(group, cell.system.now)
  }

  adopt(child: Cell, spec: AnySpec): void {
    child.group = this
    this.restarts.set(child, spec.restart ?? "permanent")
    if (spec.significant === true) this.significant.add(child)
  }

  restartsAfter(child: Cell, reason: Reason): boolean {
    const restart = this.restarts.get(child)
    return restart === "permanent" || (restart === "transient" && reason._tag === "Failed")
  }

  onExit(child: Cell, reason: Reason): void {
    child.status = GATED
    const leaves = this.leaving.delete(child)
    if (leaves && reason._tag === "Stopped") return this.tell(child, "settled")
    if (!this.restartsAfter(child, reason)) return finish(child, reason) // the child terminates
    this.ended.set(child, reason)
    this.tell(child, "failed")
    if (this.group.strategy === "one-for-one") return this.restartAlone(child, reason)
    if (child.stopRequested) this.onDrain(child)
    if (this.working) return
    this.working = true
    supervise(this.cell, this.work, () => {})
  }

  /** A group that stops restarts nothing but the children that drain. */
  onDrain(child: Cell): void {
    if (this.cell.status !== CLOSED || child.extras?.supervisor !== undefined) return
    this.restartAlone(child, this.ended.get(child) ?? stopped)
  }

  /** The backoff of this child does not delay the others. */
  private restartAlone(child: Cell, reason: Reason): void {
    supervise(child, Effect.suspend(() => this.restart(child, reason)), () => endIfStopped(child))
  }

  gone(child: Cell): void {
    this.restarts.delete(child)
    this.ended.delete(child)
    this.leaving.delete(child)
    this.tell(child, "settled")
    if (!this.significant.delete(child)) return
    if (this.group.autoShutdown === "any" || this.significant.size === 0) {
      stop(this.cell, this.cell.options.shutdownMillis)
    }
  }

  private readonly leaving = new Set<Cell>()

  private tell(child: Cell, outcome: Begun): void {
    const waiter = this.waiters.get(child)
    this.waiters.delete(child)
    waiter?.(outcome)
  }

  private wait(child: Cell, register: () => void): Effect.Effect<Begun> {
    return Microtask.callback<Begun>((resume) => {
      this.waiters.set(child, (outcome) => resume(Effect.succeed(outcome)))
      register()
    })
  }

  /**
   * Handles the ended children one after the other. Children that were already restarted together with another one are
   * no longer in the list.
   */
  private readonly work: Effect.Effect<void> = Effect.suspend(() => {
    for (const [child, reason] of this.ended) {
      if (this.cell.stopRequested) break
      return Effect.andThen(this.restart(child, reason), Effect.suspend(() => this.work))
    }
    this.working = false
    return Effect.void
  })

  private restart(child: Cell, reason: Reason): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const cause = reason._tag === "Failed" ? reason.cause : Cause.empty
      if (!this.shared.allows()) return this.giveUp(child, reason)
      const restarts = this.group.strategy === "one-for-one"
        ? child.more.restarts ??= new Restarts(this.group, this.cell.system.now)
        : this.shared
      restarts.begin()
      const affected = this.affected(child)
      const { pace } = this.cell.system
      for (const other of affected.toReversed()) yield* Effect.andThen(pace.step, this.end(other, reason))
      if (!(yield* restarts.delay(cause))) return this.giveUp(child, reason)
      for (const other of affected) {
        yield* pace.step
        if (other !== child && this.restarts.get(other) === "temporary") {
          this.significant.delete(other) // the group ended it
          finish(other, stopped)
        } else if ((yield* this.begin(other)) === "failed") return // the next crash, which starts the others
      }
      if (restarts === this.shared) restarts.complete()
    })
  }

  private affected(child: Cell): Array<Cell> {
    if (this.group.strategy === "one-for-one" || this.cell.status === CLOSED) return [child]
    const all = [...this.restarts.keys()]
    return this.group.strategy === "one-for-all" ? all : all.slice(all.indexOf(child))
  }

  /**
   * Ends an instance of a child after its current message, or by interruption at its deadline. Then its children,
   * timers and Scope end.
   */
  private end(child: Cell, reason: Reason): Effect.Effect<void> {
    const interrupted = Effect.sync(() => {
      if (child.fiber !== undefined) interrupt(child.fiber)
    })
    const left = Effect.suspend(() => {
      if (child.status >= GATED) return Effect.void
      this.leaving.add(child)
      const late = Effect.andThen(Durations.sleep(child.options.shutdownMillis), interrupted)
      return Effect.raceFirst(this.wait(child, () => child.leave()), Effect.andThen(late, Effect.never))
    })
    return Effect.andThen(
      left,
      Effect.suspend(() =>
        endBeforeRestart(child, reason._tag === "Failed" ? Exit.failCause(reason.cause) : Exit.void, reason)
      )
    )
  }

  /**
   * Starts the next instance of a child, with its own cause if it crashed itself. A failing `initial` is the next
   * crash.
   */
  private begin(child: Cell): Effect.Effect<Begun> {
    return Effect.suspend(() => {
      if (child.status === CLOSED) return Effect.succeed<Begun>("settled")
      const own = this.ended.get(child)
      this.ended.delete(child)
      const cause = own?._tag === "Failed" ? own.cause : undefined
      return this.wait(child, () => beginInstance(child, cause, () => this.tell(child, "settled")))
    })
  }

  private giveUp(child: Cell, reason: Reason): void {
    this.working = false
    child.verdict = reason
    this.cell.verdict = { _tag: "Failed", cause: reason._tag === "Failed" ? reason.cause : Cause.empty }
    stop(this.cell, this.cell.options.shutdownMillis)
  }
}

/**
 * Starts a group and its children, in order. If one child fails to start, or the caller is interrupted, the earlier ones
 * are stopped in reverse order.
 */
export const spawnGroup = <const Specs extends ReadonlyArray<AnySpec>>(
  system: SystemImpl,
  group: Supervision.Group<Specs>,
  name: string | undefined
): Effect.Effect<GroupRef<Specs>, SpawnError | ChildrenError<Specs>, ChildrenContext<Specs>> => {
  const program = Effect.uninterruptibleMask((restore) =>
    Effect.gen(function*() {
      const ref = yield* system.spawn(undefined, groupBehavior, { name, shutdown: group.shutdown })
      const cell = ref as unknown as Cell // the cell is the ref (see ActorRef.ts)
      cell.children = new Children<Cell>()
      if (group.strategy !== "one-for-one") cell.children.independent = "none"
      const lifecycle = new GroupImpl(cell, group)
      const children: Record<string, ActorRef<never>> = {}
      const start = Effect.forEach(group.children, (spec) =>
        Effect.map(
          system.spawn(cell, spec.behavior, {
            name: spec.id,
            mailbox: spec.mailbox ?? Mailbox.standard,
            supervision: Supervision.stop,
            drain: spec.drain,
            shutdown: millisOf(spec.shutdown, 5_000)
          }, (child) => lifecycle.adopt(child, spec)),
          (child) => {
            children[spec.id] = child
          }
        ), { concurrency: isPoolOfThreads(group) ? "unbounded" : undefined, discard: true })
      yield* Effect.onError(restore(start), () => system.stop(ref, undefined))
      return { ref, children }
    })
  )
  // the record contains the ref of each child under its id
  return program as unknown as Effect.Effect<
    GroupRef<Specs>,
    SpawnError | ChildrenError<Specs>,
    ChildrenContext<Specs>
  >
}

/** Such children start together, because each takes long, and on another core. */
const isPoolOfThreads = ({ children, strategy }: Supervision.Group<ReadonlyArray<AnySpec>>): boolean =>
  strategy === "one-for-one" &&
  children.every(({ behavior }) => behavior === children[0]!.behavior && threaded.has(behavior.definition))

const groupBehavior = behaviorOf("group", { initial: () => undefined })
