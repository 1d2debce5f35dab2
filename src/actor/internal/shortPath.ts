/**
 * Runs the synchronous steps of a handler's Effect while the actor's fiber stays parked. Entering and parking the fiber
 * cost several times as much as a handler that only tells (`synod bench actor --case effectful`).
 *
 * The steps use the stack and the services of the fiber, and see it as the current one. So the fiber can take over at
 * any step. It does so at a failure, a wait, an interruption, and any operation that this file does not know.
 * `test/actor/ShortPath.slow.test.ts` compares the two ways.
 */
import * as Context from "effect/Context"
import * as DefaultServices from "effect/DefaultServices"
import * as Effect from "effect/Effect"
import * as Tracer from "effect/Tracer"
import { type YieldWrap, yieldWrapGet } from "effect/Utils"
import type { Cell } from "./Cell.js"
import { type AnyFiber, isObserved, isSupervised, runNow, serviceOf } from "./fiber.js"
import type { Tagged } from "./types.js"

type Program = Effect.Effect<unknown, unknown, unknown>

/** The operations that wait on the stack for the result of another. */
type Frame =
  | { _op: "OnSuccess"; effect_instruction_i0: Operation; effect_instruction_i1: (value: unknown) => Operation }
  | { _op: "OnFailure"; effect_instruction_i0: Operation }
  | { _op: "Iterator"; effect_instruction_i0: Iterator<YieldWrap<Operation>, unknown, unknown> }

type Operation =
  | Frame
  | { _op: "Success"; effect_instruction_i0: unknown }
  | { _op: "Sync"; effect_instruction_i0: () => unknown }
  | { _op: "Commit"; commit: () => Operation }
  | Context.Tag<unknown, unknown>

interface ParkedFiber extends AnyFiber {
  readonly _stack: Array<Frame>
  /** The signals that the fiber has not yet seen, such as an interruption. */
  readonly _queue: ReadonlyArray<unknown>
  /** While it is true, a signal does not schedule the fiber. */
  _running: boolean
  /** Null after an interruption. */
  readonly _asyncInterruptor: unknown
}

/** The fiber runs the rest of a longer Effect, because it can yield to other fibers. */
const maxSteps = 64

const defaultTracer = Context.get(DefaultServices.liveServices, Tracer.Tracer)

const globals = globalThis as { "effect/FiberCurrent"?: unknown }

const settled = Symbol()

/** A fiber that starts with null does nothing. One that meets null reports it. */
const invalid = Effect.suspend(() => null as never)

/** A simulation takes this path in the turns that it does not cut short. */
const hasWholeTurn = (fiber: AnyFiber): boolean =>
  !isSupervised(fiber) &&
  (fiber.currentScheduler as { hasWholeTurn?: (fiber: AnyFiber) => boolean }).hasWholeTurn?.(fiber) === true

/**
 * Runs an effect for a parked fiber. Returns true if `cell` has got the result and the fiber is still parked.
 * Otherwise the fiber has continued, as with `runNow`.
 */
export const runShort = (fiber: AnyFiber, effect: Program, cell: Cell): boolean => {
  const parked = fiber as ParkedFiber // `effectVersion.ts` checks these parts
  let rest: unknown = effect
  const isParked = parked._running === false && parked._asyncInterruptor !== null
  if (isParked && fiber.currentTracer === defaultTracer && (!isObserved(fiber) || hasWholeTurn(fiber))) {
    const outer = globals["effect/FiberCurrent"]
    globals["effect/FiberCurrent"] = fiber
    parked._running = true
    try {
      rest = advance(parked, rest as Operation, cell)
    } catch (defect) {
      rest = throwing(defect)
    }
    parked._running = false
    globals["effect/FiberCurrent"] = outer
    if (rest === settled) return true
  }
  runNow(fiber, rest === null ? invalid : rest as Program)
  return false
}

/** Returns `settled`, or the operation with which the fiber continues. */
const advance = (fiber: ParkedFiber, first: Operation, cell: Cell): unknown => {
  const stack = fiber._stack
  const base = stack.length
  let operation = first
  for (let steps = 0; steps < maxSteps && fiber._queue.length === 0; steps++) {
    let value: unknown
    switch (operation?._op) {
      case "OnSuccess": {
        const inner: Operation = operation.effect_instruction_i0
        // most tells need no frame, and a store into the long-lived stack is slow
        const rest: unknown = inner instanceof Tell ? inner.commit() : inner
        if (rest === Effect.void) operation = operation.effect_instruction_i1(undefined)
        else {
          stack.push(operation)
          operation = rest as Operation
        }
        continue
      }
      case "OnFailure":
        stack.push(operation)
        operation = operation.effect_instruction_i0
        continue
      case "Commit":
        operation = operation.commit()
        continue
      case "Success":
        value = operation.effect_instruction_i0
        break
      case "Sync":
        value = operation.effect_instruction_i0()
        break
      case "Iterator":
        stack.push(operation)
        break
      case "Tag":
        value = serviceOf(fiber, operation)
        if (value === undefined) return operation
        break
      default:
        return operation
    }
    for (;;) {
      if (stack.length === base) {
        cell.settle(value)
        return fiber._queue.length === 0 ? settled : cell.next()
      }
      const frame = stack.pop()!
      if (frame._op === "OnSuccess") {
        operation = frame.effect_instruction_i1(value)
        break
      }
      if (frame._op === "OnFailure") continue
      const next = frame.effect_instruction_i0.next(value)
      if (next.done === true) {
        value = next.value
        if (fiber._queue.length > 0) return Effect.succeed(value)
        continue
      }
      stack.push(frame)
      operation = yieldWrapGet(next.value)
      break
    }
  }
  return operation
}

/** The fiber decides which cause an exception has. */
const throwing = (defect: unknown): Program =>
  Effect.sync(() => {
    throw defect
  })

/** One small object for a tell. `Effect.suspend` would allocate a larger one and a closure. */
class Tell {
  constructor(private readonly cell: Cell, private readonly message: Tagged) {}

  commit(): Effect.Effect<void> {
    return this.cell.offer(this.message) ?? Effect.void
  }
}
Object.setPrototypeOf(Tell.prototype, Effect.suspend(() => Effect.void))

export const telling = (cell: Cell, message: Tagged) => new Tell(cell, message) as unknown as Effect.Effect<void>
