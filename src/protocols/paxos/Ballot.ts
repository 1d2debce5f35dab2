/**
 * Ballots. A ballot is one number that contains a configuration of nodes, a round in it, and the one node that may use
 * it. Ballots of two nodes are never equal. They are ordered by configuration, then by round, then by node. If the
 * nodes never change, the configuration is 0.
 *
 * Source: Lamport, "The part-time parliament", 1998, section 2.2: the priests' ballot numbers.
 *
 * @since 0.1.0
 */

/**
 * 0 is before every ballot. The invariants of the protocols keep it a safe integer.
 *
 * @since 0.1.0
 * @category models
 */
export type Ballot = number

/**
 * The number of nodes that can have their own ballots.
 *
 * @since 0.1.0
 * @category constants
 */
export const places = 64

/**
 * The number of rounds in one configuration, which suffices for years of elections. A power of ten, so that people can
 * read the configuration from a ballot.
 */
const rounds = 1_000_000_000

/**
 * The number of configurations that fit into a safe integer.
 *
 * @since 0.1.0
 * @category constants
 */
export const configurations = Math.floor(Number.MAX_SAFE_INTEGER / (rounds * places))

/**
 * The ballot before all others. No node owns it.
 *
 * @since 0.1.0
 * @category constants
 */
export const none: Ballot = 0

/**
 * Returns the smallest ballot of the node at a place whose round is later than that of `seen`. Throws a `RangeError`
 * for a place beyond 63.
 *
 * @since 0.1.0
 * @category constructors
 */
export const after = (seen: Ballot, place: number): Ballot => {
  if (!(place >= 0 && place < places)) throw new RangeError(`at most ${places} nodes have ballots, got place ${place}`)
  return (roundOf(seen) + 1) * places + place
}

/**
 * Returns the first ballot of a configuration. It is after all ballots of earlier configurations, and no node owns it.
 *
 * @since 0.1.0
 * @category constructors
 */
export const first = (configuration: number): Ballot => configuration * rounds * places

/**
 * Returns the configuration of a ballot.
 *
 * @since 0.1.0
 * @category accessors
 */
export const configurationOf = (ballot: Ballot): number => Math.floor(ballot / (rounds * places))

/**
 * Returns the round, counted across configurations: a later ballot never has a lower round.
 *
 * @since 0.1.0
 * @category accessors
 */
export const roundOf = (ballot: Ballot): number => Math.floor(ballot / places)

/**
 * Returns the place of the node that may use the ballot, or `undefined` if no node may. `none`, and the first ballot of
 * every other configuration, have no owner.
 *
 * @since 0.1.0
 * @category accessors
 */
export const placeOf = (ballot: Ballot): number | undefined =>
  ballot % (rounds * places) === 0 ? undefined : ballot % places
