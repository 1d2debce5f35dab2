/**
 * What a partition of a graph does in a job. In each round it receives what all partitions sent, computes, and sends
 * something to all of them.
 *
 * Guarantee: a computation is a function of its partition and of the messages. Lost messages can therefore be sent
 * again, a partition that lost its memory can compute again, and the result is equal to the bit.
 * Source: Valiant, "A bridging model for parallel computation", 1990.
 *
 * @since 0.1.0
 */

/**
 * An array that networks and disks store without a conversion.
 *
 * @since 0.1.0
 * @category models
 */
export type Column = Uint8Array | Int32Array | Uint32Array | Float64Array

/**
 * Columns and numbers by name: the memory of a partition, or its part of a result.
 *
 * @since 0.1.0
 * @category models
 */
export type Data = { readonly [name: string]: Column | number }

/**
 * What a partition sends to all at the end of a round. `counts` are summed over the partitions in order. The sums alone
 * tell all partitions when the computation has ended.
 *
 * The columns must not be changed afterwards. Within one process all partitions receive the same arrays.
 *
 * @since 0.1.0
 * @category models
 */
export interface Said {
  readonly columns: ReadonlyArray<Column>
  readonly counts: ReadonlyArray<number>
}

/**
 * The end of a round. If nothing is sent, the computation has ended. This must be the case at all partitions or at
 * none, so it may depend only on the sums of counts and on the number of rounds.
 *
 * @since 0.1.0
 * @category models
 */
export interface Turn<S extends Data> {
  readonly state: S
  readonly said: Said | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Computation<S extends Data> {
  readonly start: () => Turn<S>
  /**
   * `said` has the messages by partition, including the own one. The step may write into the columns of `state`, which
   * is not used again.
   */
  readonly step: (state: S, said: ReadonlyArray<Said>) => Turn<S>
  readonly result: (state: S) => Data
}

/**
 * A computation with any memory, for lists of computations.
 *
 * @since 0.1.0
 * @category models
 */
export type AnyComputation = Computation<Data>

/**
 * Hides the type of the memory, so that computations of different types fit into one list. The caller must give a
 * computation only its own states.
 *
 * @since 0.1.0
 * @category combinators
 */
export const erased = <S extends Data>(computation: Computation<S>): AnyComputation =>
  computation as unknown as AnyComputation // see above

/**
 * Returns the sum of a count over all partitions. `count` is its position in `counts`.
 *
 * @since 0.1.0
 * @category accessors
 */
export const sumOf = (said: ReadonlyArray<Said>, count: number): number =>
  said.reduce((sum, { counts }) => sum + counts[count]!, 0)

/**
 * Returns a copy with its own columns.
 *
 * @since 0.1.0
 * @category combinators
 */
export const copyOf = <S extends Data>(data: S): S =>
  // the same names with values of the same types
  Object.fromEntries(
    Object.entries(data).map(([name, value]) => [name, typeof value === "number" ? value : value.slice()])
  ) as S

/**
 * Runs all partitions in this thread, round by round, and returns their results. `onRound` receives what each partition
 * sent.
 *
 * @since 0.1.0
 * @category running
 */
export const run = <S extends Data>(
  partitions: ReadonlyArray<Computation<S>>,
  onRound: (said: ReadonlyArray<Said>) => void = () => {}
): ReadonlyArray<Data> => {
  let turns = partitions.map((partition) => partition.start())
  for (;;) {
    const said = turns.flatMap((turn) => turn.said ?? [])
    if (said.length === 0) return turns.map(({ state }, at) => partitions[at]!.result(state))
    // the computation is wrong
    if (said.length < turns.length) throw new Error("some partitions have ended, and others not")
    onRound(said)
    turns = turns.map(({ state }, at) => partitions[at]!.step(state, said))
  }
}

/**
 * Joins the results of all partitions. Columns are concatenated, and numbers are those of the first partition.
 *
 * @since 0.1.0
 * @category combinators
 */
export const joined = (parts: ReadonlyArray<Data>): Data =>
  Object.fromEntries(
    Object.entries(parts[0] ?? {}).map(([name, first]) => [
      name,
      typeof first === "number" ? first : joinedColumn(first, parts.map((part) => part[name]))
    ])
  )

const joinedColumn = (first: Column, pieces: ReadonlyArray<Column | number | undefined>): Column => {
  const columns = pieces.filter((piece) => typeof piece === "object")
  const length = columns.reduce((sum, column) => sum + column.length, 0)
  const whole = first instanceof Uint8Array
    ? new Uint8Array(length)
    : first instanceof Int32Array
    ? new Int32Array(length)
    : first instanceof Uint32Array
    ? new Uint32Array(length)
    : new Float64Array(length)
  let at = 0
  for (const column of columns) {
    whole.set(column, at)
    at += column.length
  }
  return whole
}
