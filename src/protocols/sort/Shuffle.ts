/**
 * The frames that the owner of a partition has received in one attempt. They arrive from every split, in any order and
 * any number of times.
 *
 * Guarantee: each frame counts once. Frames of an older attempt are ignored, and a frame of a newer attempt replaces
 * the older one. The attempt is complete when all frames of all splits have arrived. The last frame of a split tells
 * their number.
 *
 * @since 0.1.0
 */

/**
 * An attempt at a job of a coordinator. Both numbers grow.
 *
 * @since 0.1.0
 * @category models
 */
export interface Round {
  readonly job: number
  readonly attempt: number
}

/**
 * The position of a frame. `last` says that no frame of the split has a larger sequence number.
 *
 * @since 0.1.0
 * @category models
 */
export interface Label extends Round {
  readonly split: number
  readonly sequence: number
  readonly last: boolean
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Shuffle<out D> extends Round {
  /** The frames by split. */
  readonly streams: ReadonlyMap<number, Stream<D>>
}

/**
 * The frames of one split by sequence number.
 *
 * @since 0.1.0
 * @category models
 */
export interface Stream<out D> {
  readonly frames: ReadonlyMap<number, D>
  readonly total: number | undefined
}

/**
 * Returns the frames of a round when it begins. Frames of this round that arrived early are kept, and those of older
 * rounds are dropped.
 *
 * @since 0.1.0
 * @category transitions
 */
export const begin = <D>(shuffle: Shuffle<D> | undefined, { attempt, job }: Round): Shuffle<D> =>
  shuffle !== undefined && compare(shuffle, { job, attempt }) >= 0 ? shuffle : { job, attempt, streams: new Map() }

/**
 * Adds a frame. Returns the same value if the frame has already arrived, or belongs to an older round.
 *
 * @since 0.1.0
 * @category transitions
 */
export const take = <D>(before: Shuffle<D> | undefined, label: Label, data: D): Shuffle<D> => {
  const shuffle = begin(before, label)
  const { last, sequence, split } = label
  const stream = shuffle.streams.get(split)
  if (compare(label, shuffle) < 0 || stream?.frames.has(sequence) === true) return shuffle
  const frames = new Map(stream?.frames).set(sequence, data)
  const total = last ? sequence + 1 : stream?.total
  return { ...shuffle, streams: new Map(shuffle.streams).set(split, { frames, total }) }
}

const compare = (a: Round, b: Round): number => a.job - b.job || a.attempt - b.attempt

/**
 * Whether all frames of `splits` splits have arrived.
 *
 * @since 0.1.0
 * @category accessors
 */
export const isComplete = (shuffle: Shuffle<unknown>, splits: number): boolean =>
  shuffle.streams.size === splits &&
  [...shuffle.streams.values()].every(({ frames, total }) => frames.size === total)

/**
 * Returns all frames, ordered by split and then by sequence number. If a stable sort follows, the whole sort is stable.
 *
 * @since 0.1.0
 * @category accessors
 */
export const frames = <D>(shuffle: Shuffle<D>): ReadonlyArray<ReadonlyArray<D>> =>
  inOrder(shuffle.streams).map(({ frames }) => inOrder(frames))

const inOrder = <A>(byNumber: ReadonlyMap<number, A>): ReadonlyArray<A> =>
  [...byNumber].sort(([a], [b]) => a - b).map(([, value]) => value)
