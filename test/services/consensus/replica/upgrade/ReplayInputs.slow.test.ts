/** What a node has shown stays under the next release, whether or not a command or a snapshot came in between. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Choice from "synod/core/Choice"
import { machine } from "synod/services/ReplicatedStateMachine"
import { inSoak, seedsTo } from "../../../../scale.js"
import { foundation } from "../../../foundations.js"
import { going, id, quiet } from "../../../support.js"

const { Int } = Schema

const counter = (initial: number) =>
  machine("counter", { command: Int, result: Int, state: Int, initial, apply: (sum, by) => [sum + by, sum + by] })

const text = (initial: string) =>
  machine("text", {
    command: Schema.String,
    result: Schema.Void,
    state: Schema.String,
    initial,
    apply: (all, more) => [all + more, undefined]
  })

describe.each(["Raft", "Multi-Paxos", "PBFT", "a shared log"] as const)("an edited initial state on %s", (kind) => {
  it.effect("does not change what was acknowledged before a crash", () =>
    quiet(going(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      assert.strictEqual(yield* (yield* start("a", counter(100))).propose(1), 101)
      for (const initial of [0, 7]) {
        yield* crash("a")
        assert.strictEqual(yield* (yield* start("a", counter(initial))).read((sum) => sum), 101)
      }
    }))))

  it.effect("is kept or refused if it is too large for a record", () =>
    quiet(going(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      const [first, edited] = ["x", "y"].map((letter) => letter.repeat(40_000))
      yield* (yield* start("a", text(first!))).propose("!")
      yield* crash("a")
      const found = yield* Effect.result(Effect.flatMap(start("a", text(edited!)), (a) => a.read((all) => all)))
      if (Result.isSuccess(found)) assert.isTrue(found.success === `${first}!`)
      else assert.include(String(found.failure), "another `initial`")
      assert.isTrue((yield* (yield* start("a", text(first!))).read((all) => all)) === `${first}!`)
    }))))
})

describe.each(["Raft", ...inSoak("Multi-Paxos" as const), "a shared log"] as const)("releases on %s", (kind) => {
  it.effect("a blank member with another initial state gets the state of the cluster", () =>
    quiet(going(Effect.gen(function*() {
      const { start } = yield* foundation(kind, ["a"])
      const a = yield* start("a", counter(100))
      yield* a.propose(1)
      const b = yield* start("b", counter(0))
      if (kind !== "a shared log") yield* a.changeMembership([{ _tag: "AddLearner", id: id("b"), promote: true }])
      assert.strictEqual(yield* b.read((sum) => sum), 101)
    }))))

  /** Each release has a field with a default of its own, or lacks it. A command changes nothing. */
  const release = (fee: number | undefined, name: string, removed?: ReadonlyArray<string>) =>
    machine<Record<string, number>, number, void, unknown, number, void>("fees", {
      removed,
      command: Int,
      result: Schema.Void,
      state: Schema.Struct({
        count: Int,
        ...(fee !== undefined &&
          {
            [name]: Int.pipe(
              Schema.withDecodingDefaultType(Effect.sync(() => fee)),
              Schema.withConstructorDefault(Effect.sync(() => fee))
            )
          })
      }) as Schema.Codec<unknown, unknown>,
      initial: { count: 0, ...(fee !== undefined && { [name]: fee }) },
      apply: (state) => [state, undefined]
    })

  it.effect.each(seedsTo(2))(
    "a field keeps the value that a read has shown: seed %i",
    (seed) =>
      quiet(going(Effect.gen(function*() {
        const choice = Choice.random(seed)
        const { crash, start, stop } = yield* foundation(kind, ["a"])
        yield* (yield* start("a", release(undefined, "fee"))).propose(0)
        yield* stop("a")
        const first = 1 + choice.below(9, "fee")
        for (let round = 0; round < 3; round++) {
          const a = yield* start("a", release(first + round, "fee"))
          assert.deepStrictEqual(yield* a.read((state) => state), { count: 0, fee: first })
          if (round > 0 && Choice.chance(choice, "command")) yield* a.propose(0)
          yield* seed % 2 === 0 ? crash("a") : stop("a")
        }
      })))
  )

  it.effect("a command of an earlier release keeps the default that it got", () =>
    quiet(going(
      Effect.gen(function*() {
        const withFactor = (factor?: number) =>
          machine<number, { by: number; factor?: number }, void, number, unknown, void>("sum", {
            command: Schema.Struct({
              by: Int,
              ...(factor !== undefined &&
                {
                  factor: Int.pipe(
                    Schema.withDecodingDefaultType(Effect.sync(() => factor)),
                    Schema.withConstructorDefault(Effect.sync(() => factor))
                  )
                })
            }) as unknown as Schema.Codec<unknown, unknown>,
            result: Schema.Void,
            state: Int,
            initial: 0,
            apply: (sum, { by, factor = 1 }) => [sum + by * factor, undefined]
          })
        const { crash, start } = yield* foundation(kind, ["a", "b"])
        const [, b] = yield* Effect.forEach(["a", "b"], (node) => start(node, withFactor()))
        yield* b!.propose({ by: 1 })
        const a = yield* start("a", withFactor(1))
        yield* a.read(() => 0)
        yield* b!.propose({ by: 100 })
        yield* a.read(() => 0)
        if (kind === "a shared log") yield* Effect.sleep("3 seconds") // it has no journal
        yield* crash("a")
        assert.strictEqual(yield* (yield* start("a", withFactor(2))).read((sum) => sum), 101)
      }),
      50
    )))

  it.effect("a removed field does not come back with its name", () =>
    quiet(going(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      const first = machine("fees", {
        command: Int,
        result: Schema.Void,
        state: Schema.Struct({ count: Int, limit: Schema.optional(Int) }),
        initial: { count: 0 },
        apply: (state, limit) => [{ ...state, limit }, undefined]
      })
      yield* (yield* start("a", first)).propose(500)
      assert.deepStrictEqual(yield* (yield* start("a", release(undefined, "", ["limit"]))).read((state) => state), {
        count: 0
      })
      yield* crash("a")
      const third = yield* start("a", release(3, "limit"))
      assert.deepStrictEqual(yield* third.read((state) => state), { count: 0, limit: 3 })
    }))))
})
