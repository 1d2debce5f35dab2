/** `DistributedSort` of datasets in memory. The output is the sorted input, and a failed sort leaves no output. */
import * as Effect from "effect/Effect"
import * as Datasets from "../../../services/Datasets.js"
import * as DistributedSort from "../../../services/DistributedSort.js"
import { group } from "./group.js"

const repeated = "sort: an attempt is repeated"

export const sort = group("sort", [repeated], (run) => {
  const datasets = Datasets.memory()
  const options = { datasets, interval: run.configuration.tempo / 2, patience: run.draws.between(2, 10) }
  let jobs = 0
  return {
    layer: (node, nodes) => DistributedSort.layer({ ...options, node, nodes }),
    operation: (draws) =>
      Effect.gen(function*() {
        const [input, output] = [`input ${++jobs}`, `output ${jobs}`]
        const largest = draws.size(1, 1_000)
        const numbers = Float64Array.from({ length: draws.size(1, 100) - 1 }, () => draws.between(1, largest))
        yield* datasets.allocate(input, numbers.byteLength)
        yield* datasets.write(input, 0, new Uint8Array(numbers.buffer))
        const { attempts } = yield* Effect.tapError(
          DistributedSort.run({ kind: "float64", input, output, algorithm: draws.pick(["sample", "merge"]) }),
          ({ reason }) => {
            if (!reason.startsWith("no attempt")) run.violation("only lost nodes fail a sort", reason)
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
