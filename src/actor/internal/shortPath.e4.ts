/** `shortPath.ts` for Effect 4, whose operations evaluate themselves. */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { InternalFiber } from "../../edition/resumption.js"
import type { Cell } from "./Cell.js"
import { type AnyFiber, isObserved, runNow } from "./fiber.js"
import type { Tagged } from "./types.js"

type Program = Effect.Effect<unknown, unknown, unknown>

interface Operation {
  readonly "~effect/Effect/identifier": string
  readonly "~effect/Effect/evaluate": (fiber: AnyFiber) => Operation
}

interface ParkedFiber extends InternalFiber {
  readonly _stack: Array<unknown>
  /** Restores the stores of `AsyncLocalStorage` with which the fiber was parked. */
  readonly _asyncContext:
    | { runInAsyncScope(run: typeof advance, self: undefined, ...given: Parameters<typeof advance>): unknown }
    | undefined
}

const maxSteps = 64

const globals = globalThis as { "~effect/Fiber/currentFiber"?: unknown }

const settled = Symbol()

/** A frame that passes a value on. An operation calls the next frame itself, and must not reach the actor's loop. */
const boundary = Effect.flatMap(Effect.void, Effect.succeed)

/** A simulation is the Supervisor of its fibers, unless the program has another. */
const hasWholeTurn = (fiber: AnyFiber): boolean =>
  (fiber.cache.supervisor as { hasWholeTurn?: (fiber: AnyFiber) => boolean } | undefined)?.hasWholeTurn?.(fiber) ===
    true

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

const advance = (fiber: ParkedFiber, first: Operation, cell: Cell): unknown => {
  const stack = fiber._stack
  const base = stack.length
  stack.push(boundary)
  let operation = first
  for (let steps = 0; steps < maxSteps && fiber._interruptedCause === undefined && isSynchronous(operation); steps++) {
    operation = operation["~effect/Effect/evaluate"](fiber)
    if (stack.length > base) continue
    cell.settle((operation as unknown as Exit.Success<unknown>).value) // `boundary` has returned it
    return fiber._deferredInterrupt ? cell.next() : settled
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

export const telling = (cell: Cell, message: Tagged): Effect.Effect<void> =>
  Effect.suspend(() => cell.offer(message) ?? Effect.void)
