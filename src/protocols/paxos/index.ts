/**
 * Single-decree Paxos as a pure protocol. Start with `Paxos.ts`. `Rules.ts` has the rules on which its safety depends.
 * The invariants are in `lab/catalogue/invariants/paxos`.
 *
 * @since 0.1.0
 */
export * as Ballot from "./Ballot.js"
export * as Paxos from "./Paxos.js"
export * as Rules from "./Rules.js"
export type * as Types from "./Types.js"
