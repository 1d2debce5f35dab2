/**
 * Property packs: the requirements of each kind of problem.
 *
 * @since 0.1.0
 */
export * as Pack from "../../model/Pack.js"
export * as AtomicCommit from "./AtomicCommit.js"
export * as Broadcast from "./Broadcast.js"
export * as Consensus from "./Consensus.js"
export * as Election from "./Election.js"
export * as FailureDetector from "./FailureDetector.js"
export * as Leader from "./Leader.js"
export * as Lock from "./Lock.js"
export * as Observer from "./Observer.js"
export * as Register from "./Register.js"
export * as Rows from "./Rows.js"
export * as TerminationDetection from "./TerminationDetection.js"
