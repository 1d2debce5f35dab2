/**
 * Sorts streams, which `DistributedSort` writes into a temporary dataset.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import * as path from "node:path"
import process from "node:process"
import type { DatasetError, Datasets } from "../../Datasets.js"
import type { DistributedSortService, Job, SortFailed } from "../../DistributedSort.js"

/** The size of the chunks of the sorted stream. */
const pieceBytes = 1024 * 1024

/** Sorts a stream by way of a dataset, which is removed in the end. */
export const streamed = <E, R>(
  datasets: Datasets,
  folder: string,
  run: DistributedSortService["run"],
  kind: Job["kind"],
  input: Stream.Stream<Uint8Array, E, R>
): Stream.Stream<Uint8Array, E | SortFailed | DatasetError, R> =>
  Stream.unwrapScoped(Effect.gen(function*() {
    // other programs use the folder too, and may have a node with the same name
    const unique = (yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER)).toString(36)
    const name = path.join(folder, `synod-stream-${process.pid}-${unique}`)
    yield* Effect.addFinalizer(() => datasets.remove(name))
    const size = yield* Stream.runFoldEffect(input, 0, (at, chunk) =>
      datasets.allocate(name, at + chunk.length).pipe(
        Effect.zipRight(datasets.write(name, at, chunk)),
        Effect.as(at + chunk.length)
      ))
    yield* datasets.allocate(name, size)
    yield* run({ kind, input: name, output: name })
    return Stream.range(0, Math.ceil(size / pieceBytes) - 1).pipe(
      Stream.mapEffect((i) => datasets.read(name, i * pieceBytes, Math.min(pieceBytes, size - i * pieceBytes)))
    )
  }))
