/** The state that Effect keeps for the whole process. */
import * as Context from "effect/Context"
import * as DefaultServices from "effect/DefaultServices"
import type * as Fiber from "effect/Fiber"
import { globalValue } from "effect/GlobalValue"
import * as MutableRef from "effect/MutableRef"
import * as Random from "effect/Random"

/** Effect keeps each fiber without a parent in a global set until it ends. The fibers of a killed process never end. */
const globalScope = Symbol.for("effect/FiberScope/Global")
const none = () => ({ roots: new Set<unknown>() })

/** Removes a fiber that will never run again from that set, so that its memory can be freed. */
export const release = (fiber: Fiber.RuntimeFiber<unknown, unknown>): void =>
  void globalValue(globalScope, none).roots.delete(fiber)

/** The id of Effect's next fiber. */
export const fiberIds = globalValue(Symbol.for("effect/Fiber/Id/_fiberCounter"), () => MutableRef.make(0))

/** The hashes of the objects that Effect compares by identity. */
export const hashes = globalValue(Symbol.for("effect/Hash/randomHashCache"), () => new WeakMap<object, number>())

/** The generator of the default `Random`, which a fiber of `Effect.runPromise` uses. Effect seeds it once. */
export const generator: object = Reflect.get(Context.get(DefaultServices.liveServices, Random.Random), "PRNG")
