/** Sorts 100,000 numbers on three nodes. */
import { Effect, Layer, Stream } from "effect"
import { ClusterNode, DistributedSort } from "synod"
import { Benchmark } from "synod/lab"

const length = 100_000
const shuffled = new Uint8Array(Float64Array.from({ length }, (_, i) => i * 7_919 % length).buffer)
const sorted = Buffer.from(Float64Array.from({ length }, (_, i) => i).buffer)

export default Benchmark.make({
  name: "sort",
  layer: Layer.provide(DistributedSort.layer({ datasets: Benchmark.datasets }), ClusterNode.layer()),
  operation: () =>
    Effect.map(
      Stream.runCollect(DistributedSort.stream("float64", Stream.make(shuffled))),
      (chunks) => Buffer.concat([...chunks])
    ),
  check: (bytes) => sorted.equals(bytes),
  load: { inFlight: 1 }
})
