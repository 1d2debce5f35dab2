/** Hands one lock over between the callers on three nodes. Each holder counts in a shared store. */
import { Effect, Layer, Option } from "effect"
import { ClusterNode, DistributedLock, KeyValue } from "synod"
import { Benchmark } from "synod/lab"

const increment = Effect.gen(function*() {
  const before = Option.getOrNull(yield* KeyValue.get("count"))
  return yield* KeyValue.compareAndSet("count", before, `${Number(before) + 1}`)
})

export default Benchmark.make({
  name: "lock",
  layer: Layer.provide(Layer.merge(DistributedLock.layer(), KeyValue.layer), ClusterNode.layer()),
  operation: () => DistributedLock.withLock("count")(() => increment),
  check: ({ written }) => written, // false if another holder has written in between
  load: { inFlight: 4 }
})
