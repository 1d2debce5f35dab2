/** Free ports on loopback, for processes that must know each other's addresses before they start. */
import * as Effect from "effect/Effect"
import * as Ports from "../../../lab/benchmark/internal/ports.js"

/** Returns different ports that were free when they were requested. */
export const freePorts = (count: number): Effect.Effect<ReadonlyArray<number>> =>
  Effect.promise(() => Ports.freePorts(count))
