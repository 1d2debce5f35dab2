/** The fiber of an actor: its start and resumption, the actor and the Scope in its context, and askers that leave. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { CurrentLogAnnotations } from "effect/References"
import * as Scope from "effect/Scope"
import * as AsyncContext from "../../fibers/AsyncContext.js"
import type { Cell } from "./Cell.js"
import { mayResume } from "./directives.js"
import { type Ask, isAsked } from "./Envelope.js"
import {
  type AnyFiber,
  type Asker,
  fork,
  interruptAll,
  makeFiber,
  type References,
  runNow,
  runSoon,
  serviceOf,
  soon,
  withFiber
} from "./fiber.js"

/** The actor of a fiber. Child fibers inherit it; `actorOf` tells them apart by comparing the fibers. */
class CurrentActor extends Context.Service<CurrentActor, Cell>()("synod/actor/CurrentActor") {}

/** Effect keeps the children of a fiber in a private field. */
export const childrenOf = (fiber: AnyFiber): ReadonlyArray<AnyFiber> => [
  ...(fiber as { readonly _children?: Set<AnyFiber> })._children ?? []
]

/** The children that the fiber of an actor had before its present handler. Only actors that may resume have an entry. */
const earlierChildren = new WeakMap<AnyFiber, ReadonlyArray<AnyFiber>>()

const noteChildrenAndNext = (cell: Cell) => {
  earlierChildren.set(cell.fiber!, childrenOf(cell.fiber!))
  return cell.next()
}

const loop = (cell: Cell): Effect.Effect<void, unknown, unknown> =>
  Effect.whileLoop({
    while: () => cell.alive,
    body: mayResume(cell.options.supervision) ? () => noteChildrenAndNext(cell) : () => cell.next(),
    step: (value) => cell.settle(value)
  })

/**
 * Starts the fiber of an actor instance synchronously, until it first waits.
 * It is interruptible even if its spawner is not.
 */
export const startFiber = (cell: Cell, begin: Effect.Effect<unknown, unknown, unknown> | undefined): void =>
  startProgram(cell, begin === undefined ? loop(cell) : Effect.andThen(begin, loop(cell)))

const startProgram = (cell: Cell, given: Effect.Effect<unknown, unknown, unknown>): void => {
  const program = mayResume(cell.options.supervision) ? resumable(cell, given) : given
  const fiber: AnyFiber = cell.fiber = makeFiber(cell.system.FiberClass, cell.inherited, (exit) => {
    if (cell.fiber === fiber) cell.onExit(exit)
  })
  AsyncContext.empty().runInAsyncScope(runNow, undefined, fiber, program)
}

/**
 * Lets the fiber survive a crash that the supervision resumes, because its end would interrupt all fibers that it has forked.
 * Only those of the crashed handler end, which can no longer end them itself.
 */
const resumable = (
  cell: Cell,
  program: Effect.Effect<unknown, unknown, unknown>
): Effect.Effect<unknown, unknown, unknown> =>
  Effect.catchCause(program, (cause) => {
    const earlier = new Set(earlierChildren.get(cell.fiber!))
    const orphans = childrenOf(cell.fiber!).filter((child) => !earlier.has(child))
    const decide = () => cell.resumesAfter(cause) ? resumable(cell, loop(cell)) : Effect.failCause(cause)
    return orphans.length === 0 ? decide() : Effect.flatMap(interruptAll(orphans), decide)
  })

/**
 * Resumes an actor with an effect, synchronously until it first waits. Through the scheduler a message took twice
 * the time.
 */
export const resumeHere = (cell: Cell, effect: Effect.Effect<unknown, unknown, unknown>): void =>
  cell.fiber === undefined ? resumeWithoutFiber(cell, effect) : runNow(cell.fiber, effect)

/** The first Effect of an instance starts its fiber. An instance that ends before that needs none. */
const resumeWithoutFiber = (cell: Cell, effect: Effect.Effect<unknown, unknown, unknown>): void => {
  if (!cell.alive) return cell.onExit(Exit.void)
  const rest = (value: unknown) => {
    cell.settle(value)
    if (!hasNothingLeft(cell)) return loop(cell)
    cell.alive = false
    return Exit.void
  }
  startProgram(cell, Effect.flatMap(effect, rest))
}

/** Whether a stopped actor can skip the end of its batch, for which its fiber would park and resume (`--case creation`). */
const hasNothingLeft = ({ definition, extras, halt, stopRequested }: Cell): boolean =>
  stopRequested && halt && extras === undefined && definition.afterBatch === undefined

/** Ends an instance that runs no handler, through the scheduler. Its fiber, if it has one, is resumed with `effect`. */
export const endLater = (cell: Cell, effect: Effect.Effect<unknown>): void =>
  cell.fiber === undefined ? soon(() => cell.onExit(Exit.void)) : runSoon(cell.fiber, effect)

/**
 * Starts the fiber that handles a crash, and stores it in the cell while it runs. It does not start synchronously: the
 * restarted actor could crash before `fork` returns, and this fiber would then overwrite the next one.
 */
export const supervise = (cell: Cell, effect: Effect.Effect<void>, onEnd: () => void): void => {
  const fiber = fork(cell.inherited, effect, { immediate: false })
  cell.more.supervisor = fiber
  // an observer is used because a fiber that is interrupted before it starts runs no finalizers
  fiber.addObserver(() => {
    if (cell.more.supervisor === fiber) cell.more.supervisor = undefined
    onEnd()
  })
}

/**
 * Adds the Scope, the actor and its name to the context of the fiber, and runs `effect`. Needed once for each fiber,
 * before its first effect. An actor without Effects cannot log, and so never pays for its name.
 */
export const withActor = (
  cell: Cell,
  scope: Scope.Closeable,
  effect: Effect.Effect<unknown, unknown, unknown>
): Effect.Effect<unknown, unknown, unknown> =>
  withFiber((fiber) => {
    fiber.setContext(Context.add(Context.add(named(fiber.context, cell), Scope.Scope, scope), CurrentActor, cell))
    return effect
  })

/** Sets the log annotation `actor`. An internal actor, such as the source of a stream, logs in the name of its parent. */
export const named = (context: References, cell: Cell): References => {
  if (cell.definition.isInternal === true) return cell.parent === undefined ? context : named(context, cell.parent)
  // on a thread, the address is that of the proxy
  const annotations = { ...Context.get(context, CurrentLogAnnotations), actor: cell.address.path }
  return Context.add(context, CurrentLogAnnotations, annotations)
}

/** Returns the ask whose handler runs in this fiber. */
export const askOf = (fiber: AnyFiber): Ask | undefined => {
  const entry = actorOf(fiber)?.current
  return isAsked(entry) ? entry : undefined
}

/**
 * Calls `leave` when the asker no longer waits: after the answer, the timeout, or an interruption. An early answer by
 * `self.reply` does not count.
 */
export const onLeave = (ask: Ask, leave: () => void): void => {
  const { resume } = ask
  ask.resume = (exit) => {
    resume(exit)
    if (!ask.answered) leave()
  }
  onInterruption(ask.asker as Asker | undefined, leave) // `askFromFiber` created it
}

/** Calls `leave` if a fiber is interrupted in its present wait. */
export const onInterruption = (asker: Asker | undefined, leave: () => void): void => {
  if (asker === undefined) return
  const interruptor = asker.onInterrupt
  asker.onInterrupt = (effect) => {
    interruptor(effect)
    leave()
  }
}

/** Returns the actor whose handler runs in this fiber, or undefined. */
export const actorOf = (fiber: AnyFiber): Cell | undefined => {
  const cell = serviceOf(fiber, CurrentActor)
  return cell !== undefined && cell.fiber === fiber ? cell : undefined
}

/** Returns the actor whose handler runs in this fiber, or has forked it. */
export const ownerOf = (fiber: AnyFiber): Cell | undefined => serviceOf(fiber, CurrentActor)
