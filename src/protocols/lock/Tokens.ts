/**
 * Fencing tokens: unsigned 64-bit numbers that grow with every holder of a name. A resource that refuses smaller tokens
 * is protected from former holders.
 *
 * The upper 44 bits are the revision of the holder's request. So a token leads to its entry in the log, a deleted name
 * never repeats a token, and the next owner knows its token before the log grants the request. The lower 20 bits count
 * the hand-overs within a node that passes its hold on between its own fibers.
 * Source: M. Kleppmann, "How to do distributed locking", 2016; sequencers in the Chubby paper, section 2.4.
 *
 * @since 0.1.0
 */
const localBits = 20n

/**
 * The content of a token: the revision of the request, and the number of the hand-over within the node.
 *
 * @since 0.1.0
 * @category models
 */
export interface Entry {
  readonly at: number
  /** Defaults to 0. */
  readonly ordinal?: number | undefined
}

/**
 * Maximum number of hand-overs within a node.
 *
 * @since 0.1.0
 * @category constants
 */
export const maxOrdinal = 2 ** 20 - 1

/**
 * Returns the token of an entry.
 *
 * @since 0.1.0
 * @category conversions
 */
export const tokenOf = ({ at, ordinal = 0 }: Entry): bigint => (BigInt(at) << localBits) | BigInt(ordinal)

/**
 * Returns the entry of a token.
 *
 * @since 0.1.0
 * @category conversions
 */
export const entryOf = (token: bigint): Required<Entry> => ({
  at: Number(token >> localBits),
  ordinal: Number(token & BigInt(maxOrdinal))
})
