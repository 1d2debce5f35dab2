/** Two releases have a migration for the same version, and its code differs. */
import { Effect, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { controlBatch } from "synod/services/internal/replica/controlEntries"
import { Ballots } from "synod/services/internal/replica/outcomes/Ballots"
import { agree, digestOf } from "synod/services/internal/replica/outcomes/digests"
import { expect, it } from "vitest"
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

  story("a later release with a new default starts after a migration and a kill", function*(nodes) {
    yield* Effect.all([nodes.startAll(() => from), nodes.deploy(release(1)), Effect.sleep(2_000)])
    yield* Effect.forEach(["a", "b", "c"], nodes.kill, { concurrency: "unbounded" })
    yield* nodes.newNetwork ?? Effect.void
    const later = release(1, { tier: Schema.optionalWith(Schema.Int, { default: () => 7 }) }, { tier: 7 })
    yield* Effect.forEach(["a", "b", "c"], (node) => nodes.start(node, later), { concurrency: 3 })
    expect(yield* countsAt(nodes, ["a", "b", "c"])).toEqual([3, 3, 3])
  })
}

it("only a release that migrates to the same Schema compares its values with those of a vote", () => {
  const [voted, own] = [1, 2].map((values) => digestOf([], { lost: 0 }, values))
  const outcomes = [{ index: 5, digest: voted, schema: 7 }]
  const vote = controlBatch({ _tag: "Outcomes", voter: "a", quorum: 1, applied: 5, choices: 0, outcomes })
  const agreesUnder = (schema) => agree(new Ballots(undefined, 0, [schema]).read(vote, 6).outcomes.get(5).digest, own)
  expect([7, 8].map(agreesUnder)).toEqual([false, true])
})
