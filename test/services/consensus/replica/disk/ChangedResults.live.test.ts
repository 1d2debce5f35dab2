/** On disk, an invalid result undoes its command. So two releases with other valid results must not execute one command. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Schema, Scope } from "effect"
import { rmSync } from "node:fs"
import { Network, Raft, ReplicatedStateMachine, Storage } from "synod"
import * as DiskMap from "synod/services/consensus/DiskMap"
import * as DiskState from "synod/services/DiskState"
import { onTestFinished, vi } from "vitest"
import { temporary } from "../../../../storage/support.js"
import { quiet } from "../../../support.js"

const adding = (result, version = 1) => ({
  engine: DiskMap.engine,
  command: Schema.Number,
  result,
  version,
  apply: (map, by, inForce) => {
    const sum = Number(map.get("sum") ?? 0) + by
    if (inForce < version && !Number.isInteger(sum)) throw new Error("the earlier release has no fractions")
    map.set("sum", String(sum))
    return sum
  }
})
const [whole, fractional] = [adding(Schema.Int), adding(Schema.Number)]

const story = (name, nodes, body) =>
  it.live(name, () =>
    quiet(Effect.gen(function*() {
      const [folder, scope, scopes] = [yield* temporary, yield* Effect.scope, new Map()]
      const network = Layer.succeedContext(yield* Layer.build(Network.layerMemory({ serialise: true })))
      /** Stops the node if it runs. */
      const start = (node, release, { isBlank = false } = {}) =>
        Effect.gen(function*() {
          if (scopes.has(node)) yield* Scope.close(scopes.get(node), Exit.void)
          if (isBlank) rmSync(`${folder}/${node}`, { recursive: true })
          scopes.set(node, yield* Scope.fork(scope, "sequential"))
          const ground = [Storage.layerFile({ directory: `${folder}/${node}` }), network]
          return yield* Layer.build(Layer.provide(Raft.layer({ node, nodes, timeout: "1 minute" }), ground)).pipe(
            Effect.map((built) => Context.get(built, ReplicatedStateMachine.Consensus)),
            Effect.flatMap((consensus) => DiskState.replicate(consensus, "account", release)),
            Scope.provide(scopes.get(node))
          )
        })
      yield* Effect.gen(() => body(start))
    })))

const statusWhen = (replica, until) => Effect.repeat(Effect.delay(replica.status, 20), { until })

const withHalf = (fields) => ({
  ...adding(Schema.Struct(fields)),
  apply: (...given) => ({ sum: whole.apply(...given) })
})
const [sum, sumAndHalf] = [
  withHalf({ sum: Schema.Int }),
  withHalf({ sum: Schema.Int, half: Schema.optional(Schema.Int) })
]

const edits = [
  ["a wider result", whole, fractional, "Raise `version`"],
  ["a new field", sum, sumAndHalf, "Raise `version`"],
  ["a removed field", sumAndHalf, sum, "Raise `version`"],
  ["a narrower result with a new version", fractional, adding(Schema.Int, 2), "Declare a `migration`"],
  ["another type", whole, adding(Schema.String), "Declare a `migration`"]
]

for (const [edit, before, after, advice] of edits) {
  story(`${edit} is refused at each start, and the earlier release still opens`, ["a"], function*(start) {
    yield* (yield* start("a", before)).propose(2)
    for (let attempt = 0; attempt < 2; attempt++) {
      expect((yield* Effect.flip(start("a", after))).message).toContain(advice)
    }
    expect(yield* (yield* start("a", before)).read((map) => map.get("sum"))).toBe("2")
  })
}

story("a migration admits a narrower result", ["a"], function*(start) {
  yield* (yield* start("a", fractional)).propose(2)
  const migration = { from: fractional, state: () => {}, result: Math.round }
  expect(yield* (yield* start("a", { ...whole, version: 2, migration })).propose(1)).toBe(3)
})

story("a node goes back before the switch, and then needs the version again", ["a", "b", "c"], function*(start) {
  const [a] = yield* Effect.forEach(["a", "b", "c"], (node) => start(node, whole))
  yield* a.propose(2)
  for (const release of [whole, adding(Schema.Number, 2), whole]) yield* (yield* start("c", release)).propose(1)
  expect((yield* Effect.flip(start("c", fractional))).message).toContain("Raise `version`")
})

story("a new version admits a wider result, and no further edit within that version", ["a"], function*(start) {
  yield* (yield* start("a", whole)).propose(2)
  const replica = yield* start("a", adding(Schema.Number, 2))
  yield* statusWhen(replica, ({ version }) => version === 2)
  expect(yield* replica.propose(0.5)).toBe(2.5)
  expect((yield* Effect.flip(start("a", adding(Schema.Int, 2)))).message).toContain("Declare a `migration`")
  expect((yield* Effect.flip(start("a", adding(Schema.NullOr(Schema.Number), 2)))).message).toContain("Raise `version`")
})

story("the token admits one edit in both directions", ["a"], function*(start) {
  onTestFinished(() => void vi.unstubAllEnvs())
  yield* (yield* start("a", whole)).propose(2)
  vi.stubEnv(
    "SYNOD_ACCEPT_DISK",
    /SYNOD_ACCEPT_DISK=(\S+)/.exec((yield* Effect.flip(start("a", fractional))).message)[1]
  )
  expect(yield* (yield* start("a", fractional)).propose(1)).toBe(3)
  expect((yield* Effect.flip(start("a", adding(Schema.NullOr(Schema.Number))))).message).toContain("Raise `version`")
  expect(yield* (yield* start("a", whole)).propose(1)).toBe(4)
})

story("a member without data joins with a wider result only under a new version", ["a", "b", "c"], function*(start) {
  const [a] = yield* Effect.forEach(["a", "b", "c"], (node) => start(node, whole))
  yield* a.propose(2)
  expect(Exit.isFailure(yield* Effect.exit(a.propose(0.5)))).toBe(true)
  const blank = yield* start("c", fractional, { isBlank: true })
  const { problem } = yield* statusWhen(blank, ({ problem }) => problem?.includes("result"))
  expect(problem).toContain("Raise `version`")
  for (const release of [whole, adding(Schema.Number, 2)]) {
    expect(yield* (yield* start("c", release)).read((map) => map.get("sum"))).toBe("2")
  }
})
