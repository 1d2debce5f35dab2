/**
 * The parts that replicated state machines share below every consensus algorithm: operations, exactly-once sessions and
 * answers.
 *
 * @since 0.1.0
 */
export { Execution } from "./Execution.js"
export * as Images from "./Images.js"
export * as JsonImage from "./JsonImage.js"
export * as Limits from "./Limits.js"
export * as Requests from "./Requests.js"
export * as Sessions from "./Sessions.js"
export type * as Types from "./Types.js"
