/** A state that breaks a filter fails its command, under the filters of the release that has proposed it. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Redacted, Schema } from "effect"
import { Batch } from "synod/services/consensus/internal/replica/batch"
import { batched } from "synod/services/consensus/internal/replica/batchMachine"
import { machine } from "synod/services/ReplicatedStateMachine"
import { foundation } from "../../foundations.js"
import { going, quiet } from "../../support.js"

const { Int } = Schema

describe("a command", () => {
  /** Whether a batch of this kind executes the step from one state to the other. */
  const executes = <S, I>(state: Schema.Codec<S, I>, before: S, after: S, kind = 3, revision = 5) =>
    batched(machine("m", { command: Int, result: Int, state, initial: before, apply: () => [after, 0] })).apply(
      { state: before, revision, version: 1 },
      new Batch([0], new Uint8Array(1), () => [0]),
      1,
      {},
      kind * 2 ** 44
    ).result.executed === 1
  const list = Schema.Array(Schema.Natural)
  const range = Schema.Struct({ from: Int, to: Int }).check(Schema.makeFilter(({ from, to }) => from <= to))

  it("fails for a filter of a number, a list, a struct or an opaque value", () => {
    expect([
      executes(Schema.Natural, 1, -30),
      executes(list, [1], [1, -30], 7),
      executes(list.check(Schema.isMaxLength(1)), [1], [1, 2]),
      executes(range, { from: 1, to: 2 }, { from: 3, to: 2 }),
      executes(
        Schema.Redacted(Schema.Natural).annotate({ identifier: "RedactedFromSelf" }),
        Redacted.make(1),
        Redacted.make(-30)
      )
    ]).toEqual([false, false, false, false, false])
    expect(
      executes(
        Schema.Union([
          Schema.Number.check(Schema.isGreaterThan(0, { identifier: "Positive" })),
          Schema.Number.check(Schema.isLessThan(0))
        ]),
        1,
        -30
      )
    ).toBe(true)
  })

  it("may keep, move and repair a stored value that breaks a filter, but not add one", () => {
    for (const revision of [0, 5]) {
      const afters = [[-30, 1, 2, 3], [2, 1, -30], [0, 1, 2], [-20, 1, 2], [-30, 1, 2, -30]]
      expect(afters.map((after) => executes(list, [-30, 1, 2], after, 3, revision)))
        .toEqual([true, true, true, false, false])
    }
  })

  it("of an earlier version of Synod is replayed without the filters", () => {
    for (const kind of [0, 1, 2, 4, 5, 6]) expect(executes(Schema.Natural, 1, -30, kind)).toBe(true)
  })
})

const upTo = (most: number) =>
  machine("total", {
    command: Int,
    result: Int,
    state: Int.check(Schema.isLessThanOrEqualTo(most)),
    initial: 0,
    apply: (total, by) => [total + by, total + by]
  })
const [narrow, wide] = [upTo(100), upTo(200)]
const outcomeOf = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.matchCause(effect, { onSuccess: String, onFailure: (cause) => String(Cause.squash(cause)) })

describe.each(["Raft", "a shared log"] as const)("over %s", (kind) => {
  it.effect("a failed command stays failed in a replay with a wider range", () =>
    going(quiet(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      const a = yield* start("a", narrow)
      yield* a.propose(1)
      expect(yield* outcomeOf(a.propose(150))).toMatch(/ApplyFailed.*breaks a filter.*got 151/)
      yield* crash("a")
      expect(yield* (yield* start("a", wide)).propose(110)).toBe(111)
    }))))

  it.effect("a narrower range fails no confirmed command in a replay", () =>
    going(quiet(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      yield* (yield* start("a", narrow)).propose(1)
      yield* (yield* start("a", wide)).propose(150)
      yield* crash("a")
      const refusal = yield* Effect.matchEffect(start("a", narrow), {
        onFailure: (error) => Effect.succeed(String(error)),
        onSuccess: (a) => Effect.map(Effect.delay(a.status, 2_000), ({ problem }) => problem)
      })
      expect(refusal).toContain("proposed under a wider Schema")
      expect(yield* (yield* start("a", wide)).read((total) => total)).toBe(151)
    }))))

  it.effect("replicas with different ranges decide a command alike", () =>
    going(quiet(Effect.gen(function*() {
      const nodes = ["a", "b", "c"]
      const { start } = yield* foundation(kind, nodes, { timeout: 60_000 })
      const replicas = yield* Effect.forEach(nodes, (node) => start(node, narrow))
      for (const one of replicas) yield* one.propose(1)
      replicas[2] = yield* start("c", wide)
      yield* Effect.sleep("2 seconds")
      expect(yield* outcomeOf(replicas[0]!.propose(150))).toContain("ApplyFailed")
      yield* Effect.sleep("10 seconds")
      for (const one of replicas) expect(yield* one.read((total) => total)).toBe(3)
    }))))

  it.effect("a machine with a default that varies does not start", () =>
    going(Effect.gen(function*() {
      const { start } = yield* foundation(kind, ["a"])
      // oxlint-disable-next-line no-restricted-properties -- the mistakes of a user
      for (const make of [Math.random, Date.now]) {
        const state = Schema.Array(
          Schema.Struct({
            at: Schema.Number.pipe(
              Schema.withDecodingDefaultType(Effect.sync(make)),
              Schema.withConstructorDefault(Effect.sync(make))
            )
          })
        )
        const varying = machine("m", { command: Int, result: Int, state, initial: [], apply: (all) => [all, 0] })
        expect(yield* outcomeOf(start("a", varying))).toContain("the default of [].at in the state varies")
      }
    })))
})
