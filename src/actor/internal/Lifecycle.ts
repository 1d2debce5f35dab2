/**
 * The restarts and terminations of actors. An actor instance begins with a start or restart, and
 * ends with a crash or a stop. The supervision observes the exit of the instance's fiber and decides. It allocates
 * nothing before the first crash.
 *
 * After a crash, the message that caused it becomes a dead letter. The children stop in reverse order, timers and
 * watches end, and the Scope closes. Then the backoff passes, and `initial` runs again.
 *
 * At a termination, the remaining messages are disposed of, the children stop, `stopping` runs, the Scope closes and
 * the name becomes free. Only then are the watchers notified.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import * as Durations from "../../time/Durations.js"
import * as Standstill from "../../time/Standstill.js"
import { SpawnError } from "../ActorError.js"
import type { Reason } from "../DeathWatch.js"
import { startFiber, supervise, withActor } from "./actorFiber.js"
import type { Cell } from "./Cell.js"
import type { Children } from "./Children.js"
import { type AnyExit, type AnyFiber, closeEmpty, ended, fork, interrupt, type References } from "./fiber.js"
import { disposeAll, forgetOwed, poison } from "./MailboxSlowPath.js"
import { Restarts } from "./Restarts.js"
import { check, checkAll } from "./stalls.js"
import { BUSY, CLOSED, GATED, IDLE, READY } from "./Status.js"
import { hasBacklog, timeLeft } from "./stops.js"
import type { Directive } from "./types.js"

const stopped: Reason = { _tag: "Stopped" }

/** Restarted actors whose `initial` is still running. They have no state that `resume` could keep. */
const beginning = new WeakSet<Cell>()
/**
 * The fibers that end the children, timers and Scope of an instance. Others that need this end wait for the same fiber.
 */
const endings = new WeakMap<Cell, AnyFiber>()

/** What a supervision has decided, or thrown. */
type Decision = Directive | { readonly defect: unknown }

/** The decisions that were made in a fiber that still has to end. */
const decisions = new WeakMap<Cell, Decision>()

/** Whether the `initial` of an actor has not returned a state yet. */
export const isBeginning = (cell: Cell): boolean => cell.extras?.starter !== undefined || beginning.has(cell)

/** Decides about a crash in a handler while its fiber still runs. Unless the actor resumes, `onExit` follows. */
export const resumesAfter = (cell: Cell, cause: Cause.Cause<unknown>): boolean => {
  if (cell.status === CLOSED || isBeginning(cell) || Cause.hasInterruptsOnly(cause)) return false
  poison(cell, { _tag: "Failed", cause })
  if (cell.stopRequested && !hasBacklog(cell)) return false

  const decided = decide(cell, cause)
  if (decided === "resume") onResume(cell, cause)
  else decisions.set(cell, decided)
  return decided === "resume"
}

const decide = (cell: Cell, cause: Cause.Cause<unknown>): Decision => {
  try {
    return cell.options.supervision.decide(cause)
  } catch (defect) {
    return { defect }
  }
}

const onResume = (cell: Cell, cause: Cause.Cause<unknown>): void => {
  cell.system.event({ _tag: "Resumed", address: cell.address, life: cell.instance, cause })
  cell.status = BUSY
}

/** Called when the fiber of an instance has ended, normally, by interruption or by a crash. */
export const onExit = (cell: Cell, ofFiber: AnyExit): void => {
  if (cell.status === CLOSED) return // the actor was abandoned and has already terminated
  const overdue = cell.extras?.overdue
  if (overdue !== undefined) cell.more.overdue = undefined
  const exit = overdue === undefined ? ofFiber : Exit.failCause(overdue)
  if (Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)) {
    // an interrupted handler did not complete its message
    poison(cell, stopped)
    if (cell.extras?.starter !== undefined) return failStart(cell, exit)
    const { group } = cell
    if (group !== undefined && !cell.stopRequested) return group.onExit(cell, stopped)
    return finish(cell, cell.verdict ?? stopped)
  }
  if (cell.extras?.starter !== undefined) return failStart(cell, exit)
  onCrash(cell, exit.cause)
}

/** Handles a crash in a handler, or in `initial` after a restart. */
export const onCrash = (cell: Cell, cause: Cause.Cause<unknown>): void => {
  const failed: Reason = { _tag: "Failed", cause }
  poison(cell, failed)
  cell.status = GATED
  if (cell.stopRequested && !hasBacklog(cell)) return finish(cell, failed)
  if (cell.group !== undefined) return cell.group.onExit(cell, failed)
  const decided = decisions.get(cell) ?? decide(cell, cause)
  decisions.delete(cell)
  if (typeof decided === "object") {
    return finish(cell, { _tag: "Failed", cause: Cause.combine(cause, Cause.die(decided.defect)) })
  }
  switch (decided === "resume" && beginning.has(cell) ? "restart" : decided) {
    case "stop":
      return finish(cell, failed)
    case "resume": // the fiber was also interrupted, and so could not go on
      onResume(cell, cause)
      return startFiber(cell, undefined)
    case "restart":
      check(cell)
      supervise(cell, restartAfter(cell, cause), () => endIfStopped(cell))
  }
}

const restartAfter = (cell: Cell, cause: Cause.Cause<unknown>): Effect.Effect<void> =>
  Effect.gen(function*() {
    const restarts = cell.more.restarts ??= new Restarts(cell.options.supervision, cell.system.now)
    const failed: Reason = { _tag: "Failed", cause }
    if (!restarts.allows()) return yield* Effect.sync(() => finish(cell, failed))
    restarts.begin()
    yield* endBeforeRestart(cell, Exit.failCause(cause), failed)
    const goesOn = yield* restarts.delay(cause)
    const isOver = cell.stopRequested && !hasBacklog(cell)
    if (isOver || !goesOn) return yield* Effect.sync(() => finish(cell, isOver ? stopped : failed))
    beginInstance(cell, cause)
  })

/** Terminates the actor if a stop interrupted the supervision. */
export const endIfStopped = (cell: Cell): void => {
  if (cell.status !== GATED || cell.extras?.supervisor !== undefined) return
  if (cell.stopRequested) finish(cell, cell.verdict ?? stopped)
}

/** Starts the next instance of an actor under the same address. A failure of `initial` counts as a crash. */
export const beginInstance = (cell: Cell, cause: Cause.Cause<unknown> | undefined, onBegun = () => {}): void => {
  cell.more.supervisor = undefined
  cell.instance++
  cell.alive = true
  cell.halt = false
  cell.hasThrown = false
  cell.asking = undefined
  cell.status = BUSY
  beginning.add(cell)
  cell.system.event({ _tag: "Restarted", address: cell.address, life: cell.instance, cause })
  const begun = () => {
    beginning.delete(cell)
    cell.more.restarts?.complete()
    onBegun()
  }
  const begin = cell.system.begin(cell)
  if (begin === undefined) begun()
  startFiber(cell, begin === undefined ? undefined : Effect.map(begin, begun))
}

/** Ends an instance, and also waits for finalizers that are late. The next instance must not overlap with them. */
export const endBeforeRestart = (cell: Cell, exit: Exit.Exit<unknown, unknown>, reason: Reason): Effect.Effect<void> =>
  Effect.suspend(() => {
    if ((cell.children?.size ?? 0) > 0) check(cell)
    return Effect.flatMap(endInstance(cell, exit, reason), () => cell.extras?.scopeClosed?.await ?? Effect.void)
  })

/**
 * Ends timers, watches, children (in reverse order) and the Scope of an instance. It cannot be interrupted and is
 * limited only by its own deadlines. Concurrent calls wait for the same end.
 */
const endInstance = (cell: Cell, exit: Exit.Exit<unknown, unknown>, reason: Reason): Effect.Effect<void> =>
  Effect.suspend(() => {
    const under = endings.get(cell)
    if (under !== undefined) return Effect.uninterruptible(ended(under))
    cell.self?.end()
    forgetOwed(cell, reason)
    if (isBare(cell, exit)) return Effect.void
    const ending = fork(cell.inherited, Effect.andThen(stopChildren(cell), closeScope(cell, exit)))
    endings.set(cell, ending)
    ending.addObserver(() => endings.delete(cell))
    return Effect.uninterruptible(ended(ending))
  })

/**
 * Returns whether an instance has no children and no finalizers, so that it ends without waiting. This is the most
 * frequent case. Closes an empty Scope.
 */
const isBare = (cell: Cell, exit: Exit.Exit<unknown, unknown>): boolean => {
  if (cell.children !== undefined && cell.children.size > 0) return false
  if (cell.scope === undefined) return true
  if (!closeEmpty(cell.scope, exit)) return false
  cell.scope = undefined
  return true
}

/**
 * Stops the children. When the parent's own `shutdown` has passed, the handlers of the remaining children are
 * interrupted immediately. No child outlives its parent.
 */
const stopChildren = (cell: Cell): Effect.Effect<void> =>
  Effect.suspend(() => {
    const { children, options, system } = cell
    if (children === undefined) return Effect.void
    return stopAll(children, timeLeft(system, children.withinMillis ?? options.shutdownMillis), children.independence())
  })

/**
 * Stops actors, the youngest first. Neighbours that are independent stop concurrently, and the others one after the
 * other. Their handlers together have at most `millis`. The caller prevents new starts meanwhile.
 */
export const stopAll = (
  cells: Children<Cell>,
  millis: number,
  isIndependent: (cell: Cell) => boolean
): Effect.Effect<void> =>
  Effect.flatMap(Durations.makeStopwatch, (elapsed) => {
    const left = (cell: Cell) =>
      Math.max(
        0,
        Math.min(timeLeft(cell.system, cells.withinMillis ?? cell.options.shutdownMillis), millis - elapsed())
      )
    const stopYoungest = Effect.suspend(() => {
      const { youngest } = cells
      if (youngest === undefined) return Effect.void
      const { step } = youngest.system.pace
      if (!isIndependent(youngest)) return Effect.andThen(stopAndWait(youngest, left(youngest)), step)
      const together: Array<Cell> = []
      for (let cell: Cell | undefined = youngest; cell !== undefined && isIndependent(cell); cell = cell.elder) {
        together.push(cell)
      }
      // each termination begins before the next stop, so that the pace sees its cost
      const begin = (cell: Cell) => Effect.andThen(Effect.map(step, () => stop(cell, left(cell))), Microtask.yieldNow)
      return Effect.andThen(
        Effect.forEach(together, begin, { discard: true }),
        Effect.forEach(together, (cell) => stopAndWait(cell, 0), { discard: true })
      )
    })
    return Effect.whileLoop({ while: () => cells.size > 0, body: () => stopYoungest, step: () => {} })
  })

/**
 * Stops all remaining actors without waiting for them. Actors that do not react are abandoned, but no ask to them
 * remains open.
 */
export const abandon = (cells: Children<Cell> | undefined): Effect.Effect<void> =>
  Effect.forEach(cells?.inStopOrder() ?? [], (cell) =>
    abandon(cell.children).pipe(
      Effect.andThen(cell.system.pace.step),
      Effect.andThen(Effect.sync(() => stopNow(cell)))
    ), { discard: true })

/** Also shortens the deadline of a stop that has begun. */
const stopNow = (cell: Cell): void => {
  const deadline = cell.extras?.deadline
  if (deadline === undefined || cell.status === CLOSED) return stop(cell, 0)
  interrupt(deadline)
  cell.more.deadline = undefined
  armDeadline(cell, 0)
}

const closeScope = (cell: Cell, exit: Exit.Exit<unknown, unknown>): Effect.Effect<void> =>
  Effect.suspend(() => {
    const { scope } = cell
    cell.scope = undefined
    if (scope === undefined) return Effect.void

    let close = Scope.close(scope, exit)
    if (cell.status !== CLOSED) {
      cell.more.scopeClosed = new Microtask.Latch()
      close = Effect.ensuring(close, cell.more.scopeClosed.open)
    }
    // the finalizers after a late one still run
    return ofCell(cell, "finalizers", scope, Effect.uninterruptible(close))
  })

/**
 * Runs `effect` and abandons it with a warning after `millis`, also in a finalizer. Otherwise everything that waits for
 * this end could wait forever. Unlike a timeout of Effect, it does not wait for the interrupted effect to end.
 */
export const inTime = (
  refs: References,
  what: string,
  millis: number,
  effect: Effect.Effect<void>
): Effect.Effect<void> =>
  Microtask.callback<void>((resume) => {
    const work = fork(refs, effect)
    const exit = work.pollUnsafe()
    if (exit !== undefined) return resume(exit)
    const late = Effect.suspend(() => {
      resume(ObservedLog.warning(`${what} did not end within ${millis} ms`))
      return Effect.sync(() => interrupt(work))
    })
    const limit = fork(refs, Effect.andThen(Standstill.lastDeadline(millis), late))
    work.addObserver((exit) => {
      interrupt(limit)
      resume(exit)
    })
    return Effect.sync(() => {
      interrupt(work)
      interrupt(limit)
    })
  })

/** Runs `stopping` or the finalizers in the name of their actor. */
const ofCell = (cell: Cell, part: string, scope: Scope.Closeable, effect: Effect.Effect<void>): Effect.Effect<void> => {
  const what = `${part} of ${cell.path}`
  const own = Effect.withFiber((fiber) => {
    cell.more.closer = fiber
    return withActor(cell, scope, effect) as Effect.Effect<void> // it returns the result of the effect
  })
  const logged = Effect.catchCause(own, (cause) => ObservedLog.warning(`${what} failed`, cause))
  return inTime(cell.inherited, what, cell.options.shutdownMillis, logged)
}

/** Terminates an actor. It has no effect on a terminated actor. */
export const finish = (cell: Cell, reason: Reason): void => {
  if (cell.status === CLOSED) return
  cell.status = CLOSED
  cell.accepting = false
  cell.halt = true
  cell.alive = false
  cell.group?.gone(cell)
  disposeAll(cell, reason)
  forgetOwed(cell, reason)
  if (cell.extras?.deadline !== undefined) interrupt(cell.extras.deadline)
  if (cell.extras?.supervisor !== undefined) interrupt(cell.extras.supervisor)
  cell.extras?.onFinish?.()
  const { stopping } = cell.definition
  const exit = reason._tag === "Failed" ? Exit.failCause(reason.cause) : Exit.void
  const isEnding = cell.extras !== undefined && endings.has(cell) // for a restart that does not come any more
  if (stopping === undefined && !isEnding && isBare(cell, exit)) {
    cell.self?.end()
    return terminate(cell, reason)
  }
  const cleanup = Effect.gen(function*() {
    const under = endings.get(cell)
    if (under !== undefined) yield* ended(under)
    yield* stopChildren(cell)
    if (stopping !== undefined) {
      const run = Effect.suspend(() => stopping(cell.state as never, reason)) as Effect.Effect<void>
      yield* ofCell(cell, "stopping", cell.instanceScope(), run)
    }
    yield* endInstance(cell, exit, reason)
  })
  fork(cell.inherited, Effect.ensuring(cleanup, Effect.sync(() => terminate(cell, reason))))
}

const terminate = (cell: Cell, reason: Reason, report = true): void => {
  if (cell.terminated !== undefined) return
  const { address } = cell
  cell.siblings.remove(cell)
  cell.terminated = { address, reason }
  cell.state = undefined
  cell.system.ended(cell, cell.terminated, report)
  const { watchers } = cell
  cell.watchers = undefined
  if (watchers !== undefined) { for (const watcher of watchers) watcher(cell.terminated) }
}

/** Reports a failed start to the spawner, after the children and resources of the actor have ended. */
const failStart = (cell: Cell, exit: AnyExit): void => {
  const starter = cell.extras!.starter!
  cell.extras!.starter = undefined
  cell.accepting = false
  cell.halt = true
  cell.status = CLOSED
  const cause: Cause.Cause<unknown> = Exit.isFailure(exit) ? exit.cause : Cause.empty
  const reason: Reason = { _tag: "Failed", cause }
  cell.alive = false
  cell.group?.gone(cell)
  if (cell.extras?.deadline !== undefined) interrupt(cell.extras.deadline)
  disposeAll(cell, reason)
  checkAll(cell.system) // the spawner now waits for the children and finalizers
  const path = cell.path
  fork(
    cell.inherited,
    Effect.map(endInstance(cell, exit, reason), () => {
      terminate(cell, reason, false)
      const declared = Cause.hasDies(cause) ? undefined : Cause.findErrorOption(cause)
      starter.end(
        declared !== undefined && declared._tag === "Some"
          ? Exit.fail(declared.value)
          : Exit.fail(new SpawnError({ path, reason: "StartFailed", cause }))
      )
    })
  )
}

/** Returns the time for the handlers at a stop that a user requests. A pool passes it on to its routees. */
export const grant = (cell: Cell, within: number | undefined): number => {
  if (cell.children?.independent === "all" && !cell.stopRequested) cell.children.withinMillis = within
  return within ?? cell.options.shutdownMillis
}

/**
 * Stops an actor after its waiting messages or, if it `halts`, after its current one. After `millis` the handler is
 * interrupted. A repeated call can only end a drain.
 */
export const stop = (cell: Cell, millis: number, halts = cell.options.drain === "dead-letter"): void => {
  if (cell.status === CLOSED) return
  if (halts) cell.halt = true
  if (cell.stopRequested) return
  if (!halts) cell.extras?.backlogs?.forEach((backlog) => backlog.flush())
  cell.stopRequested = true
  cell.accepting = false
  // a remaining entry in the dispatcher's queue finds nothing to run
  if (cell.status === IDLE || (halts && cell.status === READY)) return cell.endParked()
  if (cell.status === GATED) {
    if (!hasBacklog(cell)) return cancelRestart(cell)
    cell.group?.onDrain(cell)
  }
  if (halts && cell.status !== BUSY) return // the actor stops itself, and the dispatcher ends it after this message
  if (halts && cell.isHere && millis === cell.options.shutdownMillis) return // `runHere` sets this deadline if it waits
  armDeadline(cell, millis)
}

const cancelRestart = (cell: Cell): void => {
  const supervisor = cell.extras?.supervisor
  if (supervisor !== undefined) interrupt(supervisor)
  else if (cell.group !== undefined) finish(cell, cell.verdict ?? stopped)
}

/**
 * Interrupts a handler that still runs `millis` after a stop. If it cannot be interrupted, it is abandoned after the
 * actor's own `shutdown`.
 */
export const armDeadline = (cell: Cell, millis: number): void => {
  if (cell.extras?.deadline !== undefined) return
  cell.more.deadline = fork(
    cell.inherited,
    Effect.gen(function*() {
      yield* Standstill.deadline(millis)
      cell.halt = true
      if (cell.status === GATED) return cancelRestart(cell)
      if (cell.status === READY) return cell.endParked()
      const { fiber } = cell
      if (fiber === undefined || cell.status !== BUSY) return
      interrupt(fiber)
      yield* Standstill.lastDeadline(cell.options.shutdownMillis)
      if (cell.fiber !== fiber) return
      yield* ObservedLog.warning(`the handler of ${cell.path} cannot be interrupted and is abandoned`)
      cell.fiber = undefined
      onExit(cell, Exit.void)
    })
  )
}

/** Stops an actor and waits until it has terminated. */
export const stopAndWait = (cell: Cell, millis: number): Effect.Effect<void> =>
  Microtask.callback<void>((resume) => {
    if (cell.terminated !== undefined) return resume(Effect.void)
    ;(cell.watchers ??= new Set()).add(() => resume(Effect.void))
    stop(cell, millis)
  })
