/** The code of a filter on the keys of a record can differ between releases. A key that is stored must outlast a narrower one. */
import { Effect, Schema } from "effect"
import { Codec, LogConsensus, MemoryLog, ReplicatedStateMachine, SharedLog } from "synod"
import { expect } from "vitest"
import { it } from "../../../../simulated.js"
import { quiet } from "../../../support.js"
import { cluster, memory, names } from "./upgrades.js"

const recordOf = (limit: number) =>
  Schema.Record(
    Schema.String.pipe(
      Schema.check(Schema.isPattern(/^[a-z]/)),
      Schema.check(Schema.makeFilter((key) => key.length < limit))
    ),
    Schema.Int
  )

const machineOf = (state, initial, add) =>
  ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state,
    initial,
    apply: (before, key) => [add(before, key), 1]
  })

const release = (limit: number, fields = {}) =>
  machineOf(
    Schema.Struct({ ...fields, all: recordOf(limit) }),
    { all: {} },
    ({ all }, key) => ({ all: { ...all, [key]: 1 } })
  )
const [wide, narrow] = [release(9), release(3)]
const keysAt = (replica) => replica.read(({ all }) => Object.keys(all))

it.sim(
  "a key outlasts the snapshots of narrower releases on a shared log",
  { seeds: 1 },
  Effect.gen(function*() {
    const log = MemoryLog.make()
    const under = (machine, key) =>
      Effect.gen(function*() {
        const replica = yield* (yield* ReplicatedStateMachine.Consensus).replicate(machine)
        for (let i = 0; i < 10; i++) yield* replica.propose(key)
        return yield* keysAt(replica)
      }).pipe(
        Effect.scoped,
        Effect.provide(LogConsensus.layer({ node: key, cluster: "keys", snapshotEvery: 4 })),
        Effect.provideService(SharedLog.SharedLog, log.connect(key))
      )
    yield* under(wide, "long")
    yield* under(narrow, "b")
    yield* under(release(3, { note: Schema.optional(Schema.String) }), "c")
    expect(yield* under(wide, "d")).toEqual(["long", "b", "c", "d"])
  })
)

it.sim(
  "a replica gives way if its filter has refused a key that the majority has stored",
  { seeds: 1, allowsDefect: (defect) => String(defect).includes("decided a batch in another way") },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { start } = yield* cluster("Raft", (yield* memory).ground)
    const [a, b, c] = yield* Effect.forEach(names, (node) => start(node, node === "c" ? narrow : wide))
    yield* a.propose("long")
    yield* Effect.sleep(15_000)
    expect(yield* Effect.forEach([b, c], keysAt)).toEqual([["long"], ["long"]])
  })))
)

it("a codec that stores no state still leaves such a key out", () => {
  const codec = Codec.fromSchema(recordOf(3))
  expect(Codec.decodeSync(codec, Codec.encodeSync(codec, { a: 1, long: 1 }))).toEqual({ a: 1 })
})
