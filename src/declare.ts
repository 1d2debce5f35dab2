/**
 * What a server and its clients share: `import { Actor, DurableActor } from "synod/declare"`. It imports only Effect, so
 * it also runs in browsers.
 *
 * @since 0.4.0
 */

/** @since 0.4.0 */
export * as Actor from "./actor/declare/Actor.js"
/** @since 0.4.0 */
export * as DurableActor from "./actor/declare/DurableActor.js"
