/** How the values of a machine are encoded. */
import type * as Schema from "effect/Schema"
import type { Codec } from "../../../../network/Codec.js"

/**
 * The type of values, as a Schema or as a codec that was written by hand.
 *
 * @since 0.1.0
 * @category models
 */
export type Shape<A, I> = Schema.Codec<A, I> | Codec<A>
