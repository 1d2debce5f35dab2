/** A migration repairs the values that only Effect 3 could store. `test/network/FormerValues.test.ts` has their recorded bytes. */
import { Effect, HashMap, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { storedAs } from "../../../../network/codec/containers.js"
import { foundations, refusalOf, storyOn } from "./mixedClusters.js"

const Point = Schema.Struct({ x: Schema.Int })
const calls = { command: Schema.String, result: Schema.Void }

/** It stores the bytes and the description of a release on Effect 3. */
const former = ReplicatedStateMachine.machine("stock", {
  ...calls,
  state: Schema.Struct({
    counts: storedAs("effect/HashMap", Schema.Tuple([Point, Schema.Int])),
    due: Schema.Date.annotate({ identifier: "DateFromSelf" })
  }),
  initial: { counts: [], due: new Date(0) },
  apply: ({ counts }) => [{ counts: [...counts, [{ x: 1 }, 1]], due: new Date(NaN) }, undefined]
})

const ported = {
  ...calls,
  state: Schema.Struct({ counts: Schema.HashMap(Point, Schema.Int), due: Schema.NullOr(Schema.Date) }),
  initial: { counts: HashMap.empty(), due: null },
  apply: (state) => [state, undefined]
}

const repair = ({ counts, due }) => ({
  counts: counts.reduce(
    (all, [point, count]) =>
      HashMap.set(all, point, count + (HashMap.has(all, point) ? HashMap.getUnsafe(all, point) : 0)),
    HashMap.empty()
  ),
  due: Number.isNaN(due.getTime()) ? null : due
})

for (const foundation of ["Raft", "a shared log"]) {
  storyOn(foundation)("equal keys are refused, and a migration gets all entries", function*(nodes) {
    const { members } = foundations[foundation]
    yield* nodes.startAll(() => former) // each member adds an entry
    yield* Effect.delay(Effect.forEach(members, nodes.stop), 500)
    yield* nodes.newNetwork ?? Effect.void

    const refusal = yield* refusalOf(nodes, "a", ReplicatedStateMachine.machine("stock", ported))
    expect(refusal).toContain("counts: two keys of a HashMap or HashSet are equal")
    yield* nodes.stop("a")

    const migration = { from: former, state: repair }
    yield* nodes.startAll(() => ReplicatedStateMachine.machine("stock", { ...ported, version: 2, migration }))
    yield* Effect.sleep("3 seconds")
    expect(yield* nodes.at("a").read(({ counts, due }) => [[...counts], due])).toEqual([
      [[{ x: 1 }, members.length]],
      null
    ])
  })
}
