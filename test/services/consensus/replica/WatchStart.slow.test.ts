/** Where a watch without a revision begins, at a node whose state has come from a snapshot. */
import { Effect, Schema, Stream } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { storyOn } from "./upgrade/mixedClusters.js"

const counter = ReplicatedStateMachine.machine("count", {
  command: Schema.String,
  result: Schema.Void,
  state: Schema.Int,
  initial: 0,
  apply: (count) => [count + 1, undefined]
})

/** Collects the revisions, and the tag of the error. */
const watch = (replica) =>
  Effect.gen(function*() {
    const seen = []
    const watching = Stream.runForEach(replica.watch(), ({ revision }) => Effect.sync(() => seen.push(revision)))
    yield* Effect.forkChild(Effect.mapError(watching, ({ _tag }) => seen.push(_tag)))
    return yield* Effect.as(Effect.sleep(1), seen)
  })

const propose = (nodes) => Effect.suspend(() => Effect.andThen(nodes.at("b").propose(""), Effect.sleep(3_000)))

for (const foundation of ["Raft", "Multi-Paxos"]) {
  storyOn(foundation)("a watch begins after an installed snapshot, and an earlier one fails", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => counter), nodes.stop("c"), nodes.wipe("c")])
    // after a long log and a clean stop, the others no longer have the first entries
    for (let i = 0; i < 150; i++) yield* nodes.at("a").propose(i < 50 ? "-".repeat(50_000) : "")
    for (const node of ["a", "b"]) yield* Effect.andThen(nodes.restart(node, counter), Effect.sleep(2_000))
    nodes.link.delay = (_, to) => to === "c" ? Infinity : 0
    const early = yield* watch(yield* nodes.start("c", counter))
    nodes.link.delay = () => 0
    yield* Effect.delay(nodes.at("c").read(() => 0), 5_000)
    const late = yield* watch(nodes.at("c"))
    yield* propose(nodes)
    expect({ early, late }).toEqual({ early: ["Compacted"], late: [154] })
  })
}

storyOn("a shared log")(
  "a watch begins after the first snapshot of its node, and an earlier one fails",
  function*(nodes) {
    yield* Effect.all([nodes.startAll(() => counter), nodes.stop("a")])
    nodes.loads.millis = 100
    const early = yield* watch(yield* nodes.start("a", counter))
    expect(yield* nodes.at("a").read((count) => count)).toBe(3)
    const late = yield* watch(nodes.at("a"))
    yield* propose(nodes)
    expect({ early, late }).toEqual({ early: ["Compacted"], late: [4] })
  }
)
