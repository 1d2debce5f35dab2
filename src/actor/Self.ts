/**
 * The operations that an actor can perform on itself.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Actor } from "synod"
 *
 * class Check extends Actor.Message("Check") {}
 * declare const checkHealth: Effect.Effect<boolean>
 *
 * // checks at once, then every 10 seconds, and stops itself after three failures in a row
 * const Watchdog = Actor.make("Watchdog", {
 *   messages: [Check],
 *   initial: (self) => {
 *     self.timers.every("check", "10 seconds", new Check())
 *     return 0
 *   }
 * }).on((self) => ({
 *   Check: (failures) =>
 *     Effect.map(checkHealth, (isHealthy) => {
 *       if (failures === 2 && !isHealthy) self.stop()
 *       return isHealthy ? 0 : failures + 1
 *     })
 * }))
 * ```
 *
 * @since 0.1.0
 */

/** @since 0.1.0 */
export type { Self, Timers } from "./internal/types.js"
