import { assert, describe, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import * as Sessions from "synod/protocols/replication/Sessions"
import { scaled } from "../../scale.js"

type Step = { readonly kind: "open" } | {
  readonly kind: "command"
  readonly session: number
  readonly sequence: number
  readonly lowest: number
}

const limits = { maxSessions: 3, maxReplies: 4 }

const step: FastCheck.Arbitrary<Step> = FastCheck.oneof(
  FastCheck.constant({ kind: "open" as const }),
  FastCheck.record({
    kind: FastCheck.constant("command" as const),
    session: FastCheck.nat(4),
    sequence: FastCheck.integer({ min: 1, max: 12 }),
    lowest: FastCheck.integer({ min: 1, max: 6 })
  }),
  FastCheck.record({
    kind: FastCheck.constant("command" as const),
    session: FastCheck.nat(1),
    sequence: FastCheck.integer({ min: 1, max: 12 }),
    lowest: FastCheck.integer({ min: 1, max: 6 })
  })
)

/** Applies steps in batches of these sizes, and returns the result of each lookup. */
const replay = (steps: ReadonlyArray<Step>, sizes: ReadonlyArray<number>) => {
  let table: Sessions.Sessions<number> = Sessions.empty
  const found: Array<string> = []
  const opened: Array<number> = []
  let index = 0
  for (let i = 0, batch = 0; i < steps.length; batch++) {
    const draft = new Sessions.Draft<number>(table, limits)
    const before = Canonical.encode(table)
    const end = i + 1 + (sizes[batch % sizes.length] ?? 0)
    for (; i < steps.length && i < end; i++) {
      const next = steps[i]!
      index++
      if (next.kind === "open") {
        draft.open(index)
        opened.push(index)
        continue
      }
      const session = opened[next.session] ?? 999
      const seen = draft.lookup(session, next.sequence)
      found.push(seen._tag === "Seen" ? `Seen ${seen.index}` : seen._tag)
      if (seen._tag !== "New") continue
      draft.keep(session, { sequence: next.sequence, index, result: index * 10 }, next.lowest)
    }
    assert.strictEqual(Canonical.encode(table), before, "a draft changes its base")
    table = draft.done()
    assert.isAtMost(table.length, limits.maxSessions)
    for (const { results } of table) assert.isAtMost(results.length, limits.maxReplies)
  }
  return {
    found,
    table: Canonical.encode(table)
  }
}

describe("sessions", () => {
  it("replicas that apply a log in different batches have the same table in the same order", () =>
    FastCheck.assert(
      FastCheck.property(
        FastCheck.array(step, { maxLength: 40 }),
        FastCheck.array(FastCheck.nat(5), { minLength: 1, maxLength: 5 }),
        (steps, sizes) => {
          assert.deepStrictEqual(replay(steps, sizes), replay(steps, [0]))
          assert.deepStrictEqual(replay(steps, [100]), replay(steps, [0]))
        }
      ),
      { numRuns: scaled(300), seed: 1 }
    ))

  it("a command takes effect once: its retry gets the first result, until the client has acknowledged it", () => {
    const draft = new Sessions.Draft<string>(Sessions.empty, limits)
    draft.open(1)
    draft.keep(1, { sequence: 1, index: 2, result: "first" }, 1)
    assert.deepStrictEqual(draft.lookup(1, 1), { _tag: "Seen", index: 2, result: "first" })
    draft.keep(1, { sequence: 2, index: 3, result: "second" }, 2)
    assert.deepStrictEqual(draft.lookup(1, 1), { _tag: "Superseded" })
    assert.deepStrictEqual(draft.lookup(7, 1), { _tag: "Expired" })
  })

  it("commands may arrive in any order, and their results are remembered separately; above the limit the oldest are removed", () => {
    const draft = new Sessions.Draft<number>(Sessions.empty, limits)
    draft.open(1)
    const order = [4, 2, 5, 3]
    order.forEach((sequence, i) => draft.keep(1, { sequence, index: 2 + i, result: sequence }, 1))
    const found = () => [1, 2, 3, 4, 5, 6].map((sequence) => draft.lookup(1, sequence))
    const seen = (sequence: number) => ({ _tag: "Seen", index: 2 + order.indexOf(sequence), result: sequence })
    assert.deepStrictEqual(found(), [{ _tag: "New" }, seen(2), seen(3), seen(4), seen(5), { _tag: "New" }])
    draft.keep(1, { sequence: 6, index: 6, result: 6 }, 1)
    assert.deepStrictEqual(found().slice(0, 3), [{ _tag: "Superseded" }, { _tag: "Superseded" }, seen(3)])
  })

  it("the least recently used session is removed first", () => {
    const draft = new Sessions.Draft<string>(Sessions.empty, limits)
    for (const id of [1, 2, 3]) draft.open(id)
    draft.keep(1, { sequence: 1, index: 4, result: "" }, 1)
    const later = new Sessions.Draft<string>(draft.done(), limits)
    later.open(5)
    assert.deepStrictEqual(later.done().map(({ id }) => id), [1, 3, 5])
  })
})
