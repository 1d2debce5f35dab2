/** Replicas whose states differ: by another version of the code, a bug or damaged data. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as NodeId from "synod/core/NodeId"
import { sized } from "../../../scale.js"
import type { Code } from "../../sums.js"
import { cluster, names, until } from "../../sums.js"
import { going, quiet } from "../../support.js"

const right: Code = { isInitialFixed: true }
const wrong: Code = { ...right, thirteen: 14 }

/** Runs a test on virtual time, and returns the logged errors. */
const telling = <A, E, R>(story: Effect.Effect<A, E, R>): Effect.Effect<ReadonlyArray<string>, E, R> =>
  Effect.suspend(() => {
    const told: Array<string> = []
    const logger = Logger.make(({ logLevel, message }) => {
      if (logLevel === "Error") told.push(String(message))
    })
    return Effect.as(
      Effect.provide(going(story, 50), Logger.layer([logger])),
      told
    )
  })

describe.each(names.slice(0, sized(1, names.length)))("replicas over %s whose states differ", (name) => {
  it.effect("one of three halts with a reason, and does not return until its data are moved away", () =>
    quiet(going(
      Effect.gen(function*() {
        const { loseDisk, replica, start, statuses, stop } = yield* cluster(name, [right, right, wrong])
        yield* replica("a").propose(1)
        assert.strictEqual((yield* replica("b").propose(13)).total, 14)
        yield* until(Effect.map(statuses, (all) => all[2]!.role === "stopped"))
        const { problem = "" } = yield* replica("c").status
        assert.match(
          problem,
          /^its state differs from that of the majority at log index \d+: a (\w{16}) \(version 1\), b \1 \(version 1\), c (?!\1)\w{16} \(version 1\)\. Its data/
        )
        assert.strictEqual((yield* Effect.flip(replica("c").propose(1)))._tag, "Unavailable")
        assert.strictEqual((yield* replica("a").propose(1)).total, 15)
        yield* stop("c")
        assert.strictEqual((yield* Effect.flip(start("c", right))).message, `node "c" does not start: ${problem}`)
        yield* loseDisk("c")
        yield* start("c", right)
        assert.strictEqual((yield* replica("c").propose(1)).total, 16)
        assert.strictEqual(yield* replica("c").read(({ total }) => total), 16)
      }),
      50
    )))

  it.effect("a replica that is stopped as soon as it halts does not return either", () =>
    quiet(going(
      Effect.gen(function*() {
        const { replica, start, statuses, stop } = yield* cluster(name, [right, right, wrong], {}, 1_000)
        yield* replica("a").propose(13)
        yield* until(Effect.map(statuses, (all) => all[2]!.problem?.startsWith("its state differs") === true))
        yield* stop("c")
        assert.include((yield* Effect.flip(start("c", right))).message, "does not start: its state differs")
      }),
      50
    )))

  it.effect("two of five halt, even if they agree with each other and one of them leads", () =>
    Effect.gen(function*() {
      const told = yield* telling(Effect.gen(function*() {
        const { replica, statuses } = yield* cluster(name, [right, right, right, wrong, wrong])
        yield* replica("a").propose(1)
        // the others may form the cluster before e starts, and must then admit it first
        yield* until(Effect.map(replica("e").status, ({ problem }) => problem === undefined))
        yield* replica("a").transferLeadership({ to: NodeId.make("e"), timeout: "30 seconds" })
        assert.strictEqual((yield* replica("e").propose(13)).total, 15) // before the leader is detected
        const halted = Effect.map(
          statuses,
          (all) => all.filter(({ role }) => role === "stopped").map(({ node }) => node)
        )
        yield* until(Effect.map(halted, (nodes) => nodes.join() === "d,e"))
        assert.strictEqual((yield* replica("a").propose(1)).total, 15)
      }))
      assert.match(told.join("\n"), /must stop: the state there differs from that of the majority at log index/)
    }))

  it.effect("two halves continue, and every node reports that neither side has a majority", () =>
    Effect.gen(function*() {
      const told = yield* telling(Effect.gen(function*() {
        const { replica, statuses } = yield* cluster(name, [right, right, wrong, wrong])
        yield* replica("a").propose(13)
        yield* until(Effect.map(statuses, (all) => all.every(({ divergence }) => divergence !== undefined)))
        yield* Effect.sleep("15 seconds")
        assert.isTrue((yield* statuses).every(({ role }) => role !== "stopped"))
        yield* replica("d").propose(1)
      }))
      for (const node of ["a", "b", "c", "d"]) {
        assert.isTrue(told.some((text) => text.startsWith(`${node}: the replicas hold different states`)), node)
      }
    }))

  it.effect("one whose state has another Schema is not compared with the others", () =>
    quiet(going(
      Effect.gen(function*() {
        const state = Schema.Struct({ total: Schema.Int, note: Schema.optional(Schema.String) })
        const { replica, statuses } = yield* cluster(name, [right, right, { ...wrong, state }])
        yield* replica("a").propose(13)
        yield* Effect.sleep("30 seconds")
        assert.isTrue((yield* statuses).every(({ divergence, role }) => role !== "stopped" && divergence === undefined))
      }),
      50
    )))
})
