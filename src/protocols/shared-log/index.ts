/**
 * Replicated state machines on an external log, as a pure protocol. Start with `SharedLog.ts`.
 *
 * @since 0.2.0
 */
export * as SharedLog from "./SharedLog.js"
export type * as Types from "./Types.js"
