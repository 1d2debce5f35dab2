/**
 * A state machine whose images are JSON. The simulator and the checker use it. Services have their own codecs.
 *
 * @since 0.1.0
 */
import * as Utf8 from "../../core/Utf8.js"
import type { Sessions } from "./Sessions.js"
import type { StateMachine } from "./Types.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Definition<S, C, R, Saved> {
  readonly initial: S
  /** `index` is the index of the entry in the log. */
  readonly apply: (state: S, command: C, index: number) => readonly [S, R]
  /** Returns what JSON stores of a state. Defaults to the state itself. */
  readonly save?: ((state: S) => unknown) | undefined
  /** Returns the state that produced this JSON. */
  readonly restore: (saved: Saved) => S
}

/**
 * Returns the state machine in the form that a consensus algorithm needs. JSON must be able to represent the states and
 * results.
 *
 * @since 0.1.0
 * @category constructors
 */
export const inJson = <S, C, R, Saved>(
  { apply, initial, restore, save = (state) => state }: Definition<S, C, R, Saved>
): StateMachine<S, C, R> => ({
  initial,
  apply: (before, command, index = 1) => {
    const [state, result] = apply(before, command, index)
    return { state, result }
  },
  encode: ({ sessions, state }) =>
    Utf8.encode(JSON.stringify({
      entries: save(state),
      sessions: sessions.map(({ id, lowest, results, used }) => [
        id,
        lowest,
        used,
        results.map(({ index, result, sequence }) => [sequence, { index, result }])
      ])
    })),
  decode: (bytes) => {
    const image = JSON.parse(Utf8.decode(bytes)) as { // made by `encode`, and protected by the digest of the snapshot
      readonly entries: Saved
      readonly sessions: ReadonlyArray<
        readonly [
          number,
          number,
          number,
          ReadonlyArray<readonly [number, { readonly index: number; readonly result: R }]>
        ]
      >
    }
    const sessions: Sessions<R> = image.sessions.map(([id, lowest, used, results]) => ({
      id,
      lowest,
      used,
      results: results.map(([sequence, { index, result }]) => ({ sequence, index, result }))
    }))
    return { state: restore(image.entries), sessions }
  }
})
