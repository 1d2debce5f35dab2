/** A member that lacks the state of its cluster says so. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { cluster, names, until } from "../../sums.js"
import { going, quiet } from "../../support.js"

describe.each(names)("over %s", (name) => {
  it.effect.each([["a snapshot", 4], ["the log", 4_096]] as const)(
    "law: a blank member that catches up from %s reports a problem until it has the state",
    ([, snapshotEvery]) =>
      quiet(going(
        Effect.gen(function*() {
          const { loseDisk, replica, start, stop } = yield* cluster(name, [{}, {}, {}], { snapshotEvery })
          for (let i = 0; i < 30; i++) yield* replica("a").propose(1)
          yield* stop("c")
          yield* loseDisk("c")
          yield* replica("a").read(() => {})
          yield* start("c", {})
          const led = Stream.filter(replica("c").statusChanges, ({ leader }) => leader !== undefined)
          const { applied, problem } = Option.getOrThrow(yield* Stream.runHead(led))
          assert.isTrue(applied > 30 || problem?.includes("still receiving the state"), `ready at index ${applied}`)
          yield* until(Effect.map(replica("c").status, ({ problem }) => problem === undefined))
          assert.strictEqual(yield* replica("c").read(({ total }) => total, { level: "stale" }), 30)
        }),
        10
      ))
  )

  it.effect("members that restart before the first command become ready", () =>
    quiet(going(
      Effect.gen(function*() {
        const { nodes, start, statuses, stop } = yield* cluster(name, [{}, {}, {}])
        const ready = until(Effect.map(statuses, (all) => all.every(({ problem }) => problem === undefined)))
        yield* ready
        yield* Effect.forEach(nodes, stop)
        for (const node of nodes) yield* start(node, {})
        yield* ready
        assert.isTrue((yield* statuses).every(({ applied, role }) => applied > 0 || role === "leader"))
      }),
      50
    )))
})
