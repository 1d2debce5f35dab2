/**
 * Runs the synchronous steps of a handler's Effect while the actor's fiber stays parked. Entering and parking the fiber
 * cost several times as much as a handler that only tells (`synod bench actor --case effectful`).
 *
 * The steps use the stack and the services of the fiber, and see it as the current one. So the fiber can take over at
 * any step. It does so at a failure, a wait, an interruption, and any operation that this file does not know.
 * `test/actor/ShortPath.slow.test.ts` compares the two ways.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { InternalFiber } from "../../fibers/resumption.js"
import type { Program as ProgramOf } from "../declare/internal/generators.js"
import type { Cell } from "./Cell.js"
import { type AnyFiber, isObserved, runNow } from "./fiber.js"
import { isGenerator, resume } from "./generators.js"
import type { Tagged } from "./types.js"

type Program = Effect.Effect<unknown, unknown, unknown>
type AnyGenerator = ProgramOf<unknown, unknown>

interface Operation {
  readonly "~effect/Effect/identifier": string
  readonly "~effect/Effect/evaluate": (fiber: AnyFiber) => Operation
}

/** An operation that continues after another one. */
interface Continuation extends Operation {
  readonly "~effect/Effect/args": unknown
  readonly "~effect/Effect/successCont": (value: undefined) => Operation
}

/** The operation that runs a generator. On the stack, it passes the next value to that generator. */
interface GeneratorFrame extends Operation {
  readonly iterator: unknown
  readonly initial: unknown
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

const operationOf = (effect: Program) => effect as unknown as Operation

const valueOf = (success: Operation): unknown => (success as unknown as Exit.Success<unknown>).value

const continuationOf = (effect: Program) => (effect as unknown as Continuation)["~effect/Effect/successCont"]

/** These continuations only return the next operation, so they need no frame. */
const [ofAs, ofFlatMap] = [continuationOf(Effect.as(Effect.void, 0)), continuationOf(boundary)]

/** What a generator yields is known by its method `evaluate`, so that one lookup tells all kinds apart. */
const Sample = Context.Service<never, unknown>("synod/actor/Sample")
const ofService = operationOf(Sample)["~effect/Effect/evaluate"]
const ofSuccess = operationOf(Effect.void)["~effect/Effect/evaluate"]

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

/**
 * Most handlers tell, read services and return a state. They need no frame, and a store into the long-lived stack is slow.
 */
const advance = (fiber: ParkedFiber, first: Operation, cell: Cell): unknown => {
  let operation = first
  for (let steps = 0; steps < maxSteps && fiber._interruptedCause === undefined; steps++) {
    const kind = operation?.["~effect/Effect/identifier"]
    if (kind === "Success") return settle(fiber, valueOf(operation), cell)
    if (kind === "Iterator") return advanceGenerator(fiber, operation as GeneratorFrame, cell)
    if (kind === "Suspend" && steps === 0) { // as `Effect.gen` and `Effect.fnUntraced` return it
      operation = operation["~effect/Effect/evaluate"](fiber)
      continue
    }
    if (kind !== "OnSuccess") break

    const frame = operation as Continuation
    const [tell, next] = [frame["~effect/Effect/args"], frame["~effect/Effect/successCont"]]
    if (!(tell instanceof Tell) || (next !== ofAs && next !== ofFlatMap)) break
    const wait = tell.offer()
    operation = wait === undefined
      ? next.call(frame, undefined)
      : operationOf(Effect.flatMap(wait, () => next.call(frame, undefined) as never))
  }
  return advanceOnStack(fiber, operation, cell)
}

const settle = (fiber: ParkedFiber, value: unknown, cell: Cell): unknown => {
  cell.settle(value)
  return fiber._deferredInterrupt ? cell.next() : settled
}

const advanceGenerator = (fiber: ParkedFiber, frame: GeneratorFrame, cell: Cell): unknown => {
  if (!isGenerator(frame.iterator)) return advanceOnStack(fiber, frame, cell)
  const { done, value } = stepGenerator(fiber, frame.iterator, frame.initial)
  if (done !== true) return advanceOnStack(fiber, value as Operation, cell, frame)
  return fiber._interruptedCause === undefined ? settle(fiber, value, cell) : Effect.succeed(value)
}

/**
 * Runs a generator while it yields successes, tells and services. Returns its end, or the operation for which it waits.
 * As in the fiber, an interruption does not take effect at a success.
 */
const stepGenerator = (
  fiber: ParkedFiber,
  generator: AnyGenerator,
  first: unknown
): IteratorResult<unknown, unknown> => {
  let value = first
  for (let steps = 0;; steps++) {
    const step = resume(generator, value)
    if (step.done === true) return step

    const operation = step.value as Operation
    const evaluate = operation["~effect/Effect/evaluate"]
    if (evaluate === ofSuccess) value = valueOf(operation)
    else if (steps >= maxSteps || fiber._interruptedCause !== undefined) return step
    else if (evaluate === ofService) value = Context.getUnsafe(fiber.context, operation as unknown as typeof Sample)
    else if (evaluate === ofTell) {
      const wait = (operation as unknown as Tell).offer()
      if (wait !== undefined || fiber._interruptedCause !== undefined) {
        return { done: false, value: wait ?? Effect.void }
      }
      value = undefined
    } else return step
  }
}

/** `waiting` is the frame of a generator that has yielded `first`. */
const advanceOnStack = (fiber: ParkedFiber, first: Operation, cell: Cell, waiting?: GeneratorFrame): unknown => {
  const stack = fiber._stack
  const base = stack.length
  stack.push(boundary)
  if (waiting !== undefined) stack.push(waiting)
  let operation = first
  for (let steps = 0; steps < maxSteps && fiber._interruptedCause === undefined && isSynchronous(operation); steps++) {
    operation = evaluateOnStack(fiber, operation)
    if (stack.length <= base) return settle(fiber, valueOf(operation), cell) // `boundary` has returned a success
  }
  return operation
}

const evaluateOnStack = (fiber: ParkedFiber, operation: Operation): Operation => {
  const frame = operation as GeneratorFrame
  if (operation["~effect/Effect/identifier"] !== "Iterator" || !isGenerator(frame.iterator)) {
    return operation["~effect/Effect/evaluate"](fiber)
  }
  const { done, value } = stepGenerator(fiber, frame.iterator, frame.initial)
  if (done === true) return operationOf(Effect.succeed(value))
  fiber._stack.push(frame)
  return value as Operation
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

const ofTell: unknown = Tell.prototype["~effect/Effect/evaluate"]

export const telling = (cell: Cell, message: Tagged) => new Tell(cell, message) as unknown as Effect.Effect<void>
