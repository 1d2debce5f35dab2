/**
 * Raft as a pure protocol. Start with `Raft.ts`. `Rules.ts` has the rules that safety depends on.
 * The invariants are in `lab/catalogue/invariants/raft`.
 *
 * @since 0.1.0
 */
export * as Admission from "./Admission.js"
export * as Config from "./Config.js"
export type * as Members from "./Members.js"
export * as Raft from "./Raft.js"
export * as Rules from "./Rules.js"
export type * as Types from "./Types.js"
