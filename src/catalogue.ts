/**
 * The models of this package: published algorithms, the protocols of this package with planted bugs, and property
 * packs, which state the requirements of consensus, locks, atomic commit and others.
 *
 * @since 0.2.0
 */

/** @since 0.2.0 */
export * as Catalog from "./catalogue/Catalog.js"
/** @since 0.2.0 */
export * as Packs from "./catalogue/packs/index.js"
/** @since 0.2.0 */
export * as Theory from "./catalogue/theory/index.js"
/** @since 0.2.0 */
export * as TheoryWitness from "./catalogue/theory/Witness.js"
/** @since 0.9.0 */
export * as Scenarios from "./catalogue/scenarios/Catalog.js"
/** @since 0.9.0 */
export * as Verified from "./catalogue/verified/index.js"

// `Catalog` and `Scenarios` build each model by its name. These are also exported with their types.

/** @since 0.9.0 */
export * as ExchangeModel from "./catalogue/theory/Exchange.js"
/** @since 0.9.0 */
export * as MutualExclusionModel from "./catalogue/checked/MutualExclusion.js"
/** @since 0.9.0 */
export * as PaxosModel from "./catalogue/checked/Paxos.js"
/** @since 0.9.0 */
export * as RaftModel from "./catalogue/checked/Raft.js"
/** @since 0.9.0 */
export * as RaftScenario from "./catalogue/scenarios/RaftKeyValue.js"
/** @since 0.9.0 */
export * as RegisterModel from "./catalogue/published/SingleCopyRegister.js"
