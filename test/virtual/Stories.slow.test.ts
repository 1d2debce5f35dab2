/** How the story of a failed simulation tells of virtual actors. */
import { Effect } from "effect"
import { Deterministic } from "synod/testing"
import { expect, it } from "vitest"
import { idsUpTo, makeWorld } from "./world.js"

it("a message that has waited for its host keeps its sender, and is told once", async () => {
  const program = Effect.scoped(Effect.gen(function*() {
    const world = makeWorld()
    const { nodes: { a } } = yield* world.cluster(["a", "b"])
    for (const id of idsUpTo(4)) yield* a.run(Effect.andThen(world.note("a", id), world.where(id)))
    return yield* Effect.fail("on purpose")
  }))
  const { message } = await Effect.runPromise(Effect.flip(Deterministic.check(program, { seeds: 1 })))
  expect(message).toMatch(/caller 1 on a asks \/\/Player\/p\d for Where/)
  expect(message).toMatch(/\/\/Player\/p\d on b handles Where from caller 1/)
  expect(message.match(/caller 1 on a (sends|asks)/g)).toHaveLength(8)
  expect(message.match(/handles .* from caller 1/g)).toHaveLength(8)
  expect(message).not.toMatch(/a callback|NOT HANDLED|NO ANSWER/)
}, 120_000)
