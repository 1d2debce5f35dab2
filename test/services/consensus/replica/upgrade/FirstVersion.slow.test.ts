/** The version in the data is the one that wrote them, from the first command of a cluster on. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { machine, type Replica } from "synod/services/ReplicatedStateMachine"
import { inSoak } from "../../../../scale.js"
import { foundation } from "../../../foundations.js"
import { going, quiet } from "../../../support.js"

const adding = (factor: number, initial = 0) => ({
  command: Schema.Int,
  result: Schema.Void,
  state: Schema.Int,
  initial,
  apply: (sum: number, by: number) => [sum + factor * by, undefined] as const
})

const euros = machine("account", adding(1))
const migrating = machine("account", {
  ...adding(100, 7),
  version: 2,
  migration: { from: euros, state: (sum) => 100 * sum }
})
const cents = machine("account", { ...adding(100, 7), version: 2, minVersion: 2 })

type Account = Replica<number, number, void>

const sumAt = (replica: Account) => replica.read((sum) => sum)

const refusalOf = <E>(start: Effect.Effect<Account, E>) =>
  Effect.matchEffect(start, {
    onFailure: (error) => Effect.succeed(String(error)),
    onSuccess: (a) => Effect.map(Effect.delay(a.status, 1_000), ({ problem }) => String(problem))
  })

describe.each(["Raft", "Multi-Paxos", "a shared log", "PBFT"] as const)("a new cluster on %s", (kind) => {
  it.effect.each(["stop", "crash"] as const)(
    "has its `minVersion` after a %s",
    (end) =>
      quiet(going(Effect.gen(function*() {
        const cluster = yield* foundation(kind, ["a"])
        const first = yield* cluster.start("a", cents)
        assert.strictEqual((yield* first.status).version, 2)
        yield* first.propose(5)
        yield* cluster[end]("a")
        assert.include(yield* refusalOf(cluster.start("a", euros)), "this node knows version 1")
        const next = yield* cluster.start("a", kind === "PBFT" ? cents : migrating)
        assert.strictEqual(yield* Effect.delay(sumAt(next), 1_000), 507)
      })))
  )
})

describe.each(["Raft", ...inSoak("Multi-Paxos" as const), "a shared log"] as const)("a new cluster on %s", (kind) => {
  it.effect("keeps its version without a command", () =>
    quiet(going(Effect.gen(function*() {
      const { start } = yield* foundation(kind, ["a"])
      yield* sumAt(yield* start("a", cents))
      const next = yield* start("a", migrating)
      yield* next.propose(5)
      assert.strictEqual(yield* sumAt(next), 507)
    }))))

  it.effect.each([1, 3, ...inSoak(2, 4, 5, 6)])(
    "agrees in mix %i of the releases with and without the migration",
    (mix) =>
      quiet(going(Effect.gen(function*() {
        const nodes = ["a", "b", "c"]
        const { start } = yield* foundation(kind, nodes)
        const all = yield* Effect.forEach(nodes, (node, i) => start(node, (mix >> i) % 2 === 0 ? migrating : cents))
        yield* all[mix % 3]!.propose(5)
        assert.deepStrictEqual(yield* Effect.forEach(all, sumAt), [507, 507, 507])
      })))
  )

  it.effect.each([0, 1, 2])(
    "stops the members that lack its version, if member %i has the later one",
    (later) =>
      quiet(going(Effect.gen(function*() {
        const nodes = ["a", "b", "c"]
        const { start } = yield* foundation(kind, nodes, { timeout: "2 seconds" })
        const all = yield* Effect.forEach(nodes, (node, i) => start(node, i === later ? cents : euros))
        yield* Effect.ignore(all[(later + 1) % 3]!.propose(5))
        // the command precedes the last node's subscription to a shared log, so it is found by a poll
        const millis = kind === "a shared log" ? 1_500 : 500
        const states = yield* Effect.delay(Effect.forEach(all, ({ status }) => status), millis)
        const running = states.filter(({ role }) => role !== "stopped")
        assert.strictEqual(new Set(running.map(({ version }) => version)).size, 1)
        assert.match(states.find(({ role }) => role === "stopped")?.problem ?? "", /`minVersion: 2`|knows version 1/)
      })))
  )
})
