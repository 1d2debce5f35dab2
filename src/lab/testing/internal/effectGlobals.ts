/** The state that Effect keeps for the whole process. */
import * as Context from "effect/Context"
import * as DefaultServices from "effect/DefaultServices"
import { globalValue } from "effect/GlobalValue"
import * as MutableRef from "effect/MutableRef"
import * as Random from "effect/Random"

/** Effect keeps each fiber without a parent in a global set until it ends. The fibers of a killed process never end. */
export const globalScope = () =>
  globalValue(Symbol.for("effect/FiberScope/Global"), () => ({ roots: new Set<unknown>() }))

/** The id of Effect's next fiber. */
export const fiberIds = globalValue(Symbol.for("effect/Fiber/Id/_fiberCounter"), () => MutableRef.make(0))

/** The hashes of the objects that Effect compares by identity. */
export const hashes = globalValue(Symbol.for("effect/Hash/randomHashCache"), () => new WeakMap<object, number>())

/** The generator of the default `Random`, which a fiber of `Effect.runPromise` uses. Effect seeds it once. */
export const generator: object = Reflect.get(Context.get(DefaultServices.liveServices, Random.Random), "PRNG")
