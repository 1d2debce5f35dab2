import { Effect, Layer, Stream } from "effect"
import assert from "node:assert/strict"
import { FailureDetector, KeyValue, LeaderElection } from "synod"
import { onCluster, onDisk } from "../places.mjs"
import { constant, each, keysOf, linear, timed, timedEach, until, value } from "../row.mjs"

const election = LeaderElection.layerConsensus(Effect.map(KeyValue.KeyValue, (store) => store.replica))
const byConsensus = onDisk(Layer.provideMerge(election, KeyValue.layer), "layerConsensus")
const omega = onDisk(Layer.provide(LeaderElection.layerOmega, FailureDetector.layerAdaptive()), "layerOmega")
const detector = onCluster(Layer.merge(FailureDetector.layerAdaptive(), KeyValue.layer), "raft", "layerAdaptive")

const startLeading = (count) =>
  Effect.gen(function*() {
    let leading = 0
    const lead = LeaderElection.whileLeading(() => Effect.andThen(Effect.sync(() => leading++), Effect.never))
    yield* Effect.replicateEffect(Effect.forkScoped(lead), count)
    yield* until(() => leading === count)
  })

const putsBeside = (things, place, setUp) =>
  constant(`puts beside ${things}`, place, 100, function*(size) {
    yield* setUp(size)
    yield* timedEach(keysOf(150), (key) => KeyValue.put(key, value), 1)
    assert.equal((yield* KeyValue.list("key-")).entries.length, 150)
  })

export const rows = [
  ...[byConsensus, omega].map((place) =>
    linear("fibers that run while their node leads", place, 200, function*(size) {
      yield* timed(size, Effect.scoped(startLeading(size)))
    })
  ),
  putsBeside("leading fibers", byConsensus, startLeading),
  putsBeside(
    "watchers of the detector",
    detector,
    (size) =>
      Effect.andThen(
        each(keysOf(size), () => Effect.forkScoped(Stream.runDrain(FailureDetector.changes))),
        Effect.sleep(50)
      )
  )
]
