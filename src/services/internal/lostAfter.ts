/** The one timeout of a node, from which the default leases and timeouts of its services follow. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { ClusterNode } from "./types.js"

/** The default `lostAfter` in milliseconds. The defaults of the network and of the services suit it. */
export const usualLostAfter = 2_500

/** The `lostAfter` of the surrounding `ClusterNode`, or the default outside such a node. */
export const currentLostAfter: Effect.Effect<number> = Effect.map(
  Effect.serviceOption(ClusterNode),
  (node) => Option.getOrUndefined(node)?.lostAfter ?? usualLostAfter
)

/** Keeps a default lease or interval in proportion to `lostAfter`. */
export const scaled = (usualMillis: number, lostAfter: number): number =>
  Math.ceil(usualMillis * lostAfter / usualLostAfter)

/** `scaled` for a time that also covers work, and therefore never becomes shorter. */
export const stretched = (usualMillis: number, lostAfter: number): number =>
  Math.max(usualMillis, scaled(usualMillis, lostAfter))
