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
