/** A change of behaviour takes effect at one position of the log for all replicas. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as NodeId from "synod/core/NodeId"
import { sized } from "../../../../scale.js"
import type { Code, Replica } from "../../../sums.js"
import { cluster, names, until } from "../../../sums.js"
import { going, quiet } from "../../../support.js"

const first: Code = {}
const second: Code = { version: 2 }

const versionOf = (replica: Replica) => Effect.map(replica.status, ({ version }) => version)

describe.each([...names.slice(0, sized(1, names.length)), "a shared log"] as const)(
  "a machine over %s with a new version",
  (name) => {
    it.effect("is in force when all nodes know it, and the status names the nodes that do not", () =>
      quiet(going(
        Effect.gen(function*() {
          const { replica, start, stop } = yield* cluster(name, [second, first, second])
          assert.deepStrictEqual(yield* replica("a").propose(5), { total: 5, version: 1 })
          yield* Effect.sleep("5 seconds")
          assert.deepStrictEqual((yield* replica("a").status).versionChange, {
            version: 2,
            waitsFor: [NodeId.make("b")]
          })
          assert.deepStrictEqual(yield* replica("b").propose(5), { total: 10, version: 1 })
          yield* stop("b")
          yield* start("b", second)
          yield* until(Effect.map(versionOf(replica("b")), (version) => version === 2))
          assert.deepStrictEqual(yield* replica("a").propose(5), { total: 20, version: 2 })
          assert.isUndefined((yield* replica("a").status).versionChange)
        }),
        50
      )))
  }
)

describe.each(names.slice(0, sized(1, names.length)))("a machine over %s with a new version", (name) => {
  it.effect("leads to equal states in a rolling upgrade under load, with snapshots and a crash", () =>
    quiet(going(
      Effect.gen(function*() {
        const { nodes, replica, start, stop } = yield* cluster(name, [first, first, first], { snapshotEvery: 16 })
        const answers: Array<{ readonly total: number; readonly version: number }> = []
        let isOver = false
        const load = (node: string): Effect.Effect<void> =>
          Effect.suspend(() => {
            if (isOver) return Effect.void
            const one = Effect.match(replica(node).propose(1, { timeout: "2 seconds" }), {
              onFailure: () => undefined,
              onSuccess: (answer) => void answers.push(answer)
            })
            return Effect.andThen(one, Effect.andThen(Effect.sleep(50), load(node)))
          })
        const clients = yield* Effect.forkChild(Effect.forEach(nodes, load, { concurrency: "unbounded" }))
        for (const node of ["b", "c", "a"]) {
          yield* stop(node)
          yield* Effect.sleep("1 second")
          yield* start(node, second)
        }
        yield* until(Effect.map(
          Effect.forEach(nodes, (node) => versionOf(replica(node))),
          (all) => all.every((version) => version === 2)
        ))
        yield* replica("b").crash("on purpose")
        yield* Effect.sleep("2 seconds")
        isOver = true
        yield* Fiber.join(clients)
        const states = yield* Effect.forEach(nodes, (node) => replica(node).read((state) => state))
        assert.deepStrictEqual(states, [states[0]!, states[0]!, states[0]!])
        const totals = (version: number) =>
          answers.filter((answer) => answer.version === version).map(({ total }) => total)
        const [before, after] = [totals(1), totals(2)]
        assert.isAbove(Math.min(before.length, after.length), 10)
        assert.isBelow(Math.max(...before), Math.min(...after))
        assert.strictEqual(new Set(after.map((total) => total % 2)).size, 1)
      }),
      50
    )))

  it.effect("does not run with code that lacks the version in force, after the entry or after a snapshot", () =>
    quiet(going(
      Effect.gen(function*() {
        const { replica, start, stop } = yield* cluster(name, [second, second, second], { snapshotEvery: 8 })
        yield* until(Effect.map(versionOf(replica("c")), (version) => version === 2))
        yield* stop("c")
        const needs =
          /version 2 of the machine "sums" is in force, and this node knows version 1; start it with a release/
        yield* start("c", first)
        yield* until(Effect.map(replica("c").status, ({ role }) => role === "stopped"))
        assert.match((yield* replica("c").status).problem ?? "", needs)
        yield* stop("c")
        yield* start("c", second)
        for (let i = 0; i < 20; i++) yield* replica("c").propose(1)
        yield* stop("c")
        assert.match((yield* Effect.flip(start("c", first))).message, needs)
        yield* start("c", second)
        assert.deepStrictEqual(yield* replica("c").propose(1), { total: 42, version: 2 })
      }),
      50
    )))
})
