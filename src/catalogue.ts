/**
 * The models of this package: published algorithms, the protocols of this package with planted bugs, and property
 * packs, which state the requirements of consensus, locks, atomic commit and others.
 *
 * @since 0.2.0
 */

/** @since 0.2.0 */
export * as Catalog from "./lab/catalogue/Catalog.js"
/** @since 0.2.0 */
export * as Packs from "./lab/catalogue/packs/index.js"
/** @since 0.2.0 */
export * as Theory from "./lab/catalogue/theory/index.js"
/** @since 0.2.0 */
export * as TheoryWitness from "./lab/catalogue/theory/Witness.js"
/** @since 0.9.0 */
export * as Scenarios from "./lab/catalogue/scenarios/Catalog.js"
/** @since 0.9.0 */
export * as Verified from "./lab/catalogue/verified/index.js"

// `Catalog` and `Scenarios` build each model by its name. These are also exported with their types.

/** @since 0.9.0 */
export * as ExchangeModel from "./lab/catalogue/theory/Exchange.js"
/** @since 0.9.0 */
export * as MutualExclusionModel from "./lab/catalogue/checked/MutualExclusion.js"
/** @since 0.9.0 */
export * as PaxosModel from "./lab/catalogue/checked/Paxos.js"
/** @since 0.9.0 */
export * as RaftModel from "./lab/catalogue/checked/Raft.js"
/** @since 0.9.0 */
export * as RaftScenario from "./lab/catalogue/scenarios/RaftKeyValue.js"
/** @since 0.9.0 */
export * as RegisterModel from "./lab/catalogue/published/SingleCopyRegister.js"
