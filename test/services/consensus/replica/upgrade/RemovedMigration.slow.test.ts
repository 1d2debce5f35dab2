/** A release without a migration never reads data that still need it. */
import { assert, describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as MachineChange from "synod/services/MachineChange"
import { machine, type Replica } from "synod/services/ReplicatedStateMachine"
import { foundation } from "../../../foundations.js"
import { going, quiet } from "../../../support.js"

const adding = (factor: number) => ({
  command: Schema.Int,
  result: Schema.Void,
  state: Schema.Int,
  initial: 0,
  apply: (sum: number, by: number) => [sum + factor * by, undefined] as const
})

const euros = machine("account", adding(1))
const migrating = machine("account", {
  ...adding(100),
  version: 2,
  migration: { from: euros, state: (sum) => 100 * sum }
})
const cents = machine("account", { ...adding(100), version: 2, minVersion: 2 })
const careless = machine("account", { ...adding(100), version: 2 })

const refusalOf = <E>(start: Effect.Effect<Replica<number, number, void>, E>) =>
  Effect.matchEffect(start, {
    onFailure: (error) => Effect.succeed(String(error)),
    onSuccess: (a) => Effect.map(Effect.delay(a.status, 500), ({ problem }) => String(problem))
  })

describe.each(["Raft", "Multi-Paxos", "a shared log"] as const)("a removed migration on %s", (kind) => {
  it.effect.each(["stop", "crash"] as const)(
    "is missed by data that skip its release after a %s",
    (end) =>
      quiet(going(Effect.gen(function*() {
        const cluster = yield* foundation(kind, ["a"])
        const { start } = cluster
        yield* (yield* start("a", euros)).propose(7)
        yield* cluster[end]("a")
        assert.include(
          yield* refusalOf(start("a", cents)),
          "these data have version 1, and this release has `minVersion: 2`"
        )
        yield* (yield* start("a", migrating)).propose(1)
        assert.include(yield* refusalOf(start("a", careless)), "give the machine `minVersion: 2`")
        assert.strictEqual(yield* (yield* start("a", cents)).read((sum) => sum), 800)
      })))
  )

  it.effect("is not needed by a new cluster, which never applies an earlier version", () =>
    quiet(going(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      const versions = machine("account", {
        ...adding(1),
        version: 2,
        minVersion: 2,
        apply: (sum, _, version) => [sum + version, undefined]
      })
      yield* (yield* start("a", versions)).propose(0)
      yield* crash("a")
      assert.strictEqual(yield* (yield* start("a", versions)).read((sum) => sum), 2)
    }))))
})

it("a check finds a removed migration", () => {
  const verdicts = [[euros, cents], [migrating, careless], [migrating, cents]].map(([before, after]) =>
    MachineChange.check(JSON.stringify(MachineChange.describe(before!)), after!)._tag
  )
  expect(verdicts).toEqual(["Unsafe", "Unsafe", "Rolling"])
  expect(() => machine("account", { ...adding(1), minVersion: 2 })).toThrow("minVersion must be from 1 to 1")
})
