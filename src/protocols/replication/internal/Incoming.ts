/** What a node keeps while it receives a snapshot. `Images` exports it. */

/**
 * A partly received snapshot.
 *
 * @since 0.1.0
 * @category models
 */
export interface Incoming {
  readonly index: number
  readonly term: number
  readonly size: number
  readonly digest: string
  readonly received: number
  readonly chunks: ReadonlyArray<Uint8Array>
  /** The digest of these chunks. It is computed with each chunk, because that of a large image takes long. */
  readonly lanes: readonly [number, number]
}
