/**
 * Multi-Paxos as a pure protocol. Start with `MultiPaxos.ts`. `Rules.ts` has the rules that safety depends on,
 * `Election.ts` the leader election, `Epochs.ts` the membership, and `Invariants.ts` the invariants. `Monitor.ts`
 * checks the same invariants at a cost that depends only on what a step changed.
 *
 * @since 0.2.0
 */
export * as Admission from "./Admission.js"
export * as Config from "./Config.js"
export * as Election from "./Election.js"
export * as Invariants from "../../lab/catalogue/invariants/multi-paxos/Invariants.js"
export { Monitor } from "../../lab/catalogue/invariants/multi-paxos/Monitor.js"
export * as MultiPaxos from "./MultiPaxos.js"
export * as Rules from "./Rules.js"
export type * as Types from "./Types.js"
