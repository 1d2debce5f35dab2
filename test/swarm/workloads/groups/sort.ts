/**
 * `DistributedSort` of datasets in memory. The output is the sorted input, and a failed sort leaves no output.
 * A node that stops has closed its temporary files.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Datasets from "../../../../src/services/algorithms/Datasets.js"
import * as DistributedSort from "../../../../src/services/algorithms/DistributedSort.js"
import { type Scratch, ScratchFiles } from "../../../../src/services/algorithms/internal/sort/scratchFile.js"
import type { Run } from "../../Workload.js"
import { group } from "./group.js"

const repeated = "sort: an attempt is repeated"
const external = "sort: a temporary file"

/** The temporary files of one process, in memory. */
const scratchFiles = ({ count, draws, violation }: Run) =>
  Layer.effect(
    ScratchFiles,
    Effect.gen(function*() {
      const files = new Set<Array<number>>()
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => files.size > 0 && violation("no leak", `${files.size} files of a sort are open`))
      )
      const open = Effect.sync((): Scratch => {
        const file: Array<number> = []
        const access = (call: () => void) =>
          Effect.flatMap(Effect.suspend(() => draws.chance(0.2) ? Effect.sleep(1) : Effect.void), () =>
            files.has(file)
              ? Effect.sync(call)
              : Effect.fail(new Datasets.DatasetError({ name: "scratch", code: "EBADF" })))
        files.add(file)
        count(external)
        return {
          read: (at, bytes) => access(() => bytes.set(file.slice(at, at + bytes.length))),
          write: (at, bytes) => access(() => bytes.forEach((byte, i) => file[at + i] = byte)),
          clear: access(() => file.length = 0),
          close: Effect.sync(() => void files.delete(file))
        }
      })
      return { open: () => open }
    })
  )

export const sort = group("sort", [repeated, external], (run) => {
  const datasets = Datasets.memory()
  const options = { datasets, interval: run.configuration.tempo / 2, patience: run.draws.between(2, 10) }
  const memory = run.allows("sorts beyond memory") ? run.draws.size(1_024, 2_048) : undefined
  let jobs = 0
  return {
    layer: (node, nodes) =>
      Layer.provide(DistributedSort.layer({ ...options, memory, node, nodes }), scratchFiles(run)),
    layerOnNode: () => Layer.provide(DistributedSort.layer({ ...options, memory }), scratchFiles(run)),
    operation: (draws) =>
      Effect.gen(function*() {
        const [input, output] = [`input ${++jobs}`, `output ${jobs}`]
        const largest = draws.size(1, 1_000)
        const numbers = Float64Array.from(
          { length: draws.size(1, memory === undefined ? 100 : 1_200) - 1 },
          () => draws.between(1, largest)
        )
        yield* datasets.allocate(input, numbers.byteLength)
        yield* datasets.write(input, 0, new Uint8Array(numbers.buffer))
        const { attempts } = yield* Effect.tapError(
          DistributedSort.run({ kind: "float64", input, output, algorithm: draws.pick(["sample", "merge"]) }),
          ({ reason }) => {
            if (!reason.startsWith("no attempt")) {
              run.violation("only lost nodes fail a sort", reason)
            }
            return Effect.ignore(Effect.map(datasets.size(output), () => run.violation("no partial output", output)))
          }
        )
        if (attempts > 1) run.count(repeated)
        const bytes = yield* Effect.orDie(
          Effect.flatMap(datasets.size(output), (size) => datasets.read(output, 0, size))
        )
        const [found, expected] = [new Float64Array(Uint8Array.from(bytes).buffer).join(), numbers.toSorted().join()]
        if (found !== expected) run.violation("the output is sorted", `${output} is ${found}, and not ${expected}`)
      })
  }
})
