/** Effect keeps each fiber without a parent in a global set until it ends. The fibers of a killed process never end. */
import type * as Fiber from "effect/Fiber"
import { globalValue } from "effect/GlobalValue"

const globalScope = Symbol.for("effect/FiberScope/Global")
const none = () => ({ roots: new Set<unknown>() })

/** Removes a fiber that will never run again from that set, so that its memory can be freed. */
export const release = (fiber: Fiber.RuntimeFiber<unknown, unknown>): void =>
  void globalValue(globalScope, none).roots.delete(fiber)
