/**
 * Single-decree Paxos as a pure protocol. Start with `Paxos.ts`. `Rules.ts` has the rules on which its safety depends,
 * and `Invariants.ts` what must always hold.
 *
 * @since 0.1.0
 */
export * as Ballot from "./Ballot.js"
export * as Invariants from "../../lab/catalogue/invariants/paxos/Invariants.js"
export * as Paxos from "./Paxos.js"
export * as Rules from "./Rules.js"
export type * as Types from "./Types.js"
