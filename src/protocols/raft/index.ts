/**
 * Raft as a pure protocol. Start with `Raft.ts`. `Rules.ts` has the rules that safety depends on, and `Invariants.ts`
 * the invariants. `Monitor.ts` checks the same invariants at a cost that depends only on what a step changed.
 *
 * @since 0.1.0
 */
export * as Admission from "./Admission.js"
export * as ClientInvariants from "../../lab/catalogue/invariants/raft/ClientInvariants.js"
export * as Config from "./Config.js"
export * as Invariants from "../../lab/catalogue/invariants/raft/Invariants.js"
export type * as Members from "./Members.js"
export { Monitor } from "../../lab/catalogue/invariants/raft/Monitor.js"
export * as Raft from "./Raft.js"
export * as Rules from "./Rules.js"
export * as StepInvariants from "../../lab/catalogue/invariants/raft/StepInvariants.js"
export type * as Types from "./Types.js"
