/**
 * Runs the synchronous steps of a handler's Effect while the actor's fiber stays parked. Entering and parking the fiber
 * cost several times as much as a handler that only tells (`synod bench actor --case effectful`).
 *
 * The steps use the stack and the services of the fiber, and see it as the current one. So the fiber can take over at
 * any step. It does so at a failure, a wait, an interruption, and any operation that this file does not know.
 * `test/actor/ShortPath.slow.test.ts` compares the two ways.
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { InternalFiber } from "../../fibers/resumption.js"
import type { Cell } from "./Cell.js"
import { type AnyFiber, isObserved, runNow } from "./fiber.js"
import type { Tagged } from "./types.js"

type Program = Effect.Effect<unknown, unknown, unknown>

interface Operation {
  readonly "~effect/Effect/identifier": string
  readonly "~effect/Effect/evaluate": (fiber: AnyFiber) => Operation
}

/** An operation that continues after another one. */
interface Continuation extends Operation {
  readonly "~effect/Effect/args": unknown
  readonly "~effect/Effect/successCont": (value: undefined) => Operation
}

interface ParkedFiber extends InternalFiber {
  readonly _stack: Array<unknown>
  /** Restores the stores of `AsyncLocalStorage` with which the fiber was parked. */
  readonly _asyncContext:
    | { runInAsyncScope(run: typeof advance, self: undefined, ...given: Parameters<typeof advance>): unknown }
    | undefined
}

/** The fiber runs the rest of a longer Effect, because it can yield to other fibers. */
const maxSteps = 64

const globals = globalThis as { "~effect/Fiber/currentFiber"?: unknown }

const settled = Symbol()

/** A frame that passes a value on. An operation calls the next frame itself, and must not reach the actor's loop. */
const boundary = Effect.flatMap(Effect.void, Effect.succeed)

const continuationOf = (effect: Program) => (effect as unknown as Continuation)["~effect/Effect/successCont"]

/** These continuations only return the next operation, so they need no frame. */
const [ofAs, ofFlatMap] = [continuationOf(Effect.as(Effect.void, 0)), continuationOf(boundary)]

/** A simulation is the Supervisor of its fibers, unless the program has another. */
const hasWholeTurn = (fiber: AnyFiber): boolean =>
  (fiber.cache.supervisor as { hasWholeTurn?: (fiber: AnyFiber) => boolean } | undefined)?.hasWholeTurn?.(fiber) ===
  true

/**
 * Runs an effect for a parked fiber. Returns true if `cell` has got the result and the fiber is still parked.
 * Otherwise the fiber has continued, as with `runNow`.
 */
export const runShort = (fiber: AnyFiber, effect: Program, cell: Cell): boolean => {
  const parked = fiber as ParkedFiber // `effectVersion.ts` checks these parts
  let rest: unknown = effect
  if (
    parked._asyncContext !== undefined && fiber.cache.tracerContext === undefined &&
    (!isObserved(fiber) || hasWholeTurn(fiber))
  ) {
    const outer = globals["~effect/Fiber/currentFiber"]
    globals["~effect/Fiber/currentFiber"] = fiber
    parked._running = true // so that Effect only notes an interruption
    try {
      rest = parked._asyncContext.runInAsyncScope(advance, undefined, parked, rest as Operation, cell)
    } catch (defect) {
      rest = Effect.die(defect)
    }
    parked._running = false
    globals["~effect/Fiber/currentFiber"] = outer
    if (rest === settled) return true
  }
  runNow(fiber, rest as Program)
  return false
}

/** Most handlers tell and return a state. They need no frame, and a store into the long-lived stack is slow. */
const advance = (fiber: ParkedFiber, first: Operation, cell: Cell): unknown => {
  let operation = first
  for (let steps = 0; steps < maxSteps && fiber._interruptedCause === undefined; steps++) {
    const kind = operation?.["~effect/Effect/identifier"]
    if (kind === "Success") return settle(fiber, operation, cell)
    if (kind !== "OnSuccess") break
    const frame = operation as Continuation
    const [tell, next] = [frame["~effect/Effect/args"], frame["~effect/Effect/successCont"]]
    if (!(tell instanceof Tell) || (next !== ofAs && next !== ofFlatMap)) break
    const wait = tell.offer()
    operation = wait === undefined
      ? next.call(frame, undefined)
      : Effect.flatMap(wait, () => next.call(frame, undefined) as never) as unknown as Operation
  }
  return advanceOnStack(fiber, operation, cell)
}

const settle = (fiber: ParkedFiber, success: Operation, cell: Cell): unknown => {
  cell.settle((success as unknown as Exit.Success<unknown>).value)
  return fiber._deferredInterrupt ? cell.next() : settled
}

const advanceOnStack = (fiber: ParkedFiber, first: Operation, cell: Cell): unknown => {
  const stack = fiber._stack
  const base = stack.length
  stack.push(boundary)
  let operation = first
  for (let steps = 0; steps < maxSteps && fiber._interruptedCause === undefined && isSynchronous(operation); steps++) {
    operation = operation["~effect/Effect/evaluate"](fiber)
    if (stack.length <= base) return settle(fiber, operation, cell) // `boundary` has returned a success
  }
  return operation
}

const isSynchronous = (operation: Operation | undefined): boolean => {
  switch (operation?.["~effect/Effect/identifier"]) {
    case "OnSuccess":
    case "Suspend":
    case "Success":
    case "Iterator":
    case "Service":
    case "Sync":
    case "OnFailure":
      return true
    default:
      return false
  }
}

/** One small object for a tell. `Effect.suspend` would allocate a closure too. */
class Tell {
  constructor(private readonly cell: Cell, private readonly message: Tagged) {}

  /** Returns the wait for room if the mailbox is full. */
  offer(): Effect.Effect<void> | undefined {
    return this.cell.offer(this.message)
  }

  "~effect/Effect/evaluate"(): Effect.Effect<void> {
    return this.offer() ?? Effect.void
  }
}
Object.setPrototypeOf(Tell.prototype, Object.getPrototypeOf(Effect.suspend(() => Effect.void)))

export const telling = (cell: Cell, message: Tagged) => new Tell(cell, message) as unknown as Effect.Effect<void>
