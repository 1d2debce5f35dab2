/** A wider Schema does not change what a command of the log has done. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Choice from "synod/core/Choice"
import { machine } from "synod/services/ReplicatedStateMachine"
import { inSoak, seedsTo } from "../../../../scale.js"
import { foundation } from "../../../foundations.js"
import { going, quiet } from "../../../support.js"

const { Int, NullOr } = Schema
const abc = ["a", "b", "c"]

type All = ReadonlyArray<number | null>

/** A negative command puts `null` into the state, and 0 returns it. */
const code = (item: Schema.Codec<unknown, unknown>, result: Schema.Codec<unknown, unknown> = Int) =>
  machine("items", {
    command: Int,
    result,
    state: Schema.Array(item),
    initial: [],
    apply: (all, id) => [[...all, id < 0 ? null : id], id === 0 ? null : id]
  })

const [narrow, wide] = [code(Int), code(NullOr(Int))]

describe.each([...inSoak("Raft" as const), "Multi-Paxos", "a shared log"] as const)("a wider Schema on %s", (kind) => {
  it.effect.each(seedsTo(1))(
    "law: each replica has the commands that succeeded, and no other (seed %i)",
    (seed) =>
      quiet(going(
        Effect.gen(function*() {
          const choice = Choice.random(seed + kind.length)
          const { crash, start } = yield* foundation(kind, abc, { timeout: 60_000 })
          const replicas = yield* Effect.forEach(abc, (node) => start(node, narrow))
          const expected: Array<number | null> = []
          const work = Effect.forEach([0, 1, 2], (i) =>
            Effect.gen(function*() {
              expected.push(yield* replicas[i]!.propose(expected.length + 1))
              if (Exit.isSuccess(yield* Effect.exit(replicas[i]!.propose(-1)))) expected.push(null)
            }))
          const compare = Effect.forEach(
            [0, 1, 2],
            (i) =>
              Effect.map(
                Effect.suspend(() => replicas[i]!.read((all): All => all)),
                (all) => expect(all).toEqual(expected)
              )
          )
          yield* Effect.sleep("1 second")
          for (const [i, node] of abc.entries()) {
            yield* work
            if (Choice.chance(choice, "crash")) yield* crash(node)
            expect(expected).not.toContain(null)
            replicas[i] = yield* start(node, wide)
            yield* Effect.sleep("1 second")
            yield* compare
          }
          yield* work
          expect(expected.at(-1)).toBe(null)
          for (const node of abc) yield* crash(node)
          for (const [i, node] of abc.entries()) replicas[i] = yield* start(node, wide)
          yield* compare
        }),
        50
      ))
  )

  it.effect("a failed command stays failed in a replay, and an executed one stays executed", () =>
    quiet(going(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      const a = yield* start("a", narrow)
      yield* a.propose(1)
      expect(String(yield* Effect.exit(a.propose(-1)))).toContain("ApplyFailed")
      expect(String(yield* Effect.exit(a.propose(0)))).toContain("ResultUnreadable")
      const watched = yield* Stream.runCollect(Stream.take(a.watch({ from: 1 }), 2))
      expect(Array.from(watched, ({ command, revision }) => [revision, command])).toEqual([[1, 1], [2, 0]])
      yield* crash("a")
      const again = yield* start("a", code(NullOr(Int), NullOr(Int)))
      yield* again.propose(-1)
      expect(yield* again.read((all): All => all)).toEqual([1, 0, null])
    }))))
})

it.effect("a node that goes back does not fail a command that the wider Schema has executed", () =>
  quiet(going(Effect.gen(function*() {
    const { crash, start } = yield* foundation("Raft", ["a"])
    yield* (yield* start("a", narrow)).propose(1)
    yield* (yield* start("a", wide)).propose(-1)
    yield* crash("a")
    const refusal = yield* Effect.matchEffect(start("a", narrow), {
      onFailure: (error) => Effect.succeed(String(error)),
      onSuccess: (a) => Effect.map(Effect.delay(a.status, 2_000), ({ problem }) => problem)
    })
    expect(refusal).toContain("proposed under a wider Schema")
    expect(yield* (yield* start("a", wide)).read((all): All => all)).toEqual([1, null])
  }))))
