/**
 * Multi-Paxos as a pure protocol. Start with `MultiPaxos.ts`. `Rules.ts` has the rules that safety depends on,
 * `Election.ts` the leader election, and `Epochs.ts` the membership.
 * The invariants are in `lab/catalogue/invariants/multi-paxos`.
 *
 * @since 0.2.0
 */
export * as Admission from "./Admission.js"
export * as Config from "./Config.js"
export * as Election from "./Election.js"
export * as MultiPaxos from "./MultiPaxos.js"
export * as Rules from "./Rules.js"
export type * as Types from "./Types.js"
