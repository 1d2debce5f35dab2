/** On disk, an invalid result undoes its command. So two releases with other valid results must not execute one command. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, ExecutionStrategy, Exit, Layer, Schema, Scope } from "effect"
import { rmSync } from "node:fs"
import { Network, Raft, ReplicatedStateMachine, Storage } from "synod"
import * as DiskMap from "synod/services/DiskMap"
import * as DiskState from "synod/services/DiskState"
import { onTestFinished, vi } from "vitest"
import { temporary } from "../../../storage/support.js"
import { quiet } from "../../support.js"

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
  it.scopedLive(name, () =>
    quiet(Effect.gen(function*() {
      const [folder, scope, scopes] = [yield* temporary, yield* Effect.scope, new Map()]
      const network = Layer.succeedContext(yield* Layer.build(Network.layerMemory({ serialise: true })))
      /** Stops the node if it runs. */
      const start = (node, release, { isBlank = false } = {}) =>
        Effect.gen(function*() {
          if (scopes.has(node)) yield* Scope.close(scopes.get(node), Exit.void)
          if (isBlank) rmSync(`${folder}/${node}`, { recursive: true })
          scopes.set(node, yield* Scope.fork(scope, ExecutionStrategy.sequential))
          const ground = [Storage.layerFile({ directory: `${folder}/${node}` }), network]
          return yield* Layer.build(Layer.provide(Raft.layer({ node, nodes, timeout: "1 minute" }), ground)).pipe(
            Effect.map((built) => Context.get(built, ReplicatedStateMachine.Consensus)),
            Effect.flatMap((consensus) => DiskState.replicate(consensus, "account", release)),
            Scope.extend(scopes.get(node))
          )
        })
      yield* Effect.gen(() => body(start))
    })))

const statusWhen = (replica, until) => Effect.repeat(Effect.delay(replica.status, 20), { until })

for (const [edit, before, after] of [["wider", whole, fractional], ["narrower", fractional, whole]]) {
  story(`a ${edit} result is refused at each start, and the earlier release still opens`, ["a"], function*(start) {
    yield* (yield* start("a", before)).propose(2)
    for (let attempt = 0; attempt < 2; attempt++) {
      expect((yield* Effect.flip(start("a", after))).message).toContain("Raise `version`")
    }
    expect(yield* (yield* start("a", before)).propose(1)).toBe(3)
  })
}

story("a new version admits a wider result once, and not the next one", ["a"], function*(start) {
  yield* (yield* start("a", whole)).propose(2)
  const replica = yield* start("a", adding(Schema.Number, 2))
  yield* statusWhen(replica, ({ version }) => version === 2)
  expect(yield* replica.propose(0.5)).toBe(2.5)
  expect((yield* Effect.flip(start("a", adding(Schema.NullOr(Schema.Number), 2)))).message).toContain("Raise `version`")
})

story("the token admits one edit, and the node can go back without it", ["a"], function*(start) {
  onTestFinished(() => void vi.unstubAllEnvs())
  yield* (yield* start("a", whole)).propose(2)
  vi.stubEnv(
    "SYNOD_ACCEPT_DISK",
    /SYNOD_ACCEPT_DISK=(\S+)/.exec((yield* Effect.flip(start("a", fractional))).message)[1]
  )
  expect(yield* (yield* start("a", fractional)).propose(1)).toBe(3)
  expect((yield* Effect.flip(start("a", adding(Schema.NullOr(Schema.Number))))).message).toContain("Raise `version`")
  vi.unstubAllEnvs()
  expect(yield* (yield* start("a", whole)).propose(1)).toBe(4)
})

story("a member without data joins with a wider result only under a new version", ["a", "b", "c"], function*(start) {
  const [a] = yield* Effect.forEach(["a", "b", "c"], (node) => start(node, whole))
  yield* a.propose(2)
  expect(Exit.isFailure(yield* Effect.exit(a.propose(0.5)))).toBe(true)
  const blank = yield* start("c", fractional, { isBlank: true })
  const { problem } = yield* statusWhen(blank, ({ problem }) => problem?.includes("result"))
  expect(problem).toContain("Raise `version`")
  expect(yield* (yield* start("c", adding(Schema.Number, 2))).read((map) => map.get("sum"))).toBe("2")
})
