/**
 * Locks as a state machine for a replicated log.
 *
 * @since 0.1.0
 */
export * from "./HandOver.js"
export * from "./Lock.js"
export * from "./Mode.js"
export * from "./Tokens.js"
export type * from "./Types.js"
