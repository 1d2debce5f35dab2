/**
 * Measures the state of a replica if its size is uncertain. The state is encoded like the image of a snapshot, between
 * other work, and the result is dropped.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { SnapshotDue } from "../../../../protocols/replication/Types.js"
import type { Results } from "../batch.js"
import { imageCodec } from "../batchMachine.js"
import type { Machine } from "../machine.js"
import type { Versioned } from "../upgrade/versioned.js"
import type { StateSize } from "./StateSize.js"
import * as ImageWriter from "./writer.js"

/** Starts a measurement, unless one is in progress. */
export const make = <S, C, R>(
  machine: Machine<S, C, R>,
  size: StateSize,
  stateOf: () => { readonly applied: number; readonly machine: Versioned<S> } | undefined,
  now: () => number
): Effect.Effect<() => void, never, Scope.Scope> =>
  Effect.gen(function*() {
    let measured: ((length: number) => void) | undefined
    const { steps } = imageCodec(machine)
    const length = (image: SnapshotDue<Versioned<S>, Results<R>>["image"]) =>
      ImageWriter.lengthOf((writer) => steps(image, writer))
    const imageWriter = yield* ImageWriter.make(length, {
      ask: (_, length) => {
        measured?.(length)
        measured = undefined
        return "accepted"
      },
      fail: () => {
        measured = undefined // the next snapshot fails too, and reports the reason
      },
      now
    })
    return () => {
      const state = stateOf()
      if (state === undefined || measured !== undefined) return
      measured = size.due("State")
      imageWriter.heard({ _tag: "SnapshotDue", index: state.applied, image: { state: state.machine, sessions: [] } })
    }
  })
