/** Two releases have a migration for the same version, and its code differs. */
import { Effect, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { otherOutcome } from "./keyFilters.js"
import { storyOn } from "./mixedClusters.js"

const from = ReplicatedStateMachine.machine("count", {
  command: Schema.String,
  result: Schema.Void,
  state: Schema.Int,
  initial: 0,
  apply: (count) => [count + 1, undefined]
})

const release = (factor, fields = {}, more = {}) =>
  ReplicatedStateMachine.machine("count", {
    command: Schema.String,
    result: Schema.Void,
    state: Schema.Struct({ count: Schema.Int, ...fields }),
    initial: { count: 0, ...more },
    version: 2,
    migration: { from, state: (count) => ({ count: count * factor, ...more }) },
    apply: (state) => [{ ...state, count: state.count + 1 }, undefined]
  })

const countsAt = ({ at }, some) => Effect.forEach(some, (node) => at(node).read(({ count }) => count))

for (const foundation of ["Raft", "Multi-Paxos", "a shared log"]) {
  const story = storyOn(foundation)

  story("a member whose migration gives another state is outvoted, and keeps none of it", function*(nodes) {
    yield* nodes.startAll(() => from)
    for (const [node, factor] of [["a", 1], ["c", 100], ["b", 1]]) yield* nodes.restart(node, release(factor))
    expect(yield* Effect.delay(Effect.option(countsAt(nodes, ["c"])), 3_000)).not.toMatchObject({ value: [300] })
    // on a shared log it restarts from the snapshot of the others
    const stopped = foundation === "a shared log" ? {} : { c: expect.stringContaining(otherOutcome) }
    expect(yield* nodes.stopped).toEqual(stopped)
    yield* nodes.restart("c", release(1))
    expect(yield* countsAt(nodes, ["a", "b", "c"])).toEqual([3, 3, 3])
  })

  story("a later release with a new default executes the migration again after a kill", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => from), nodes.deploy(release(1)), Effect.sleep(2_000)])
    yield* Effect.forEach(["a", "b", "c"], nodes.kill, { concurrency: "unbounded" })
    yield* nodes.newNetwork ?? Effect.void
    const later = release(1, { tier: Schema.optionalWith(Schema.Int, { default: () => 7 }) }, { tier: 7 })
    yield* Effect.forEach(["a", "b", "c"], (node) => nodes.start(node, later), { concurrency: 3 })
    expect(yield* countsAt(nodes, ["a", "b", "c"])).toEqual([3, 3, 3])
  })
}
