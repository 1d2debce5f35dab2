import { Effect } from "effect"
import { it, TestCluster } from "synod/testing"
import { expect } from "vitest"
import { look, move, node, play } from "./node.ts"

/** Two players find each other, and each sees the move of the other. */
const match = Effect.fn(function*(one: string, other: string) {
  yield* play(one)
  yield* play(other)
  yield* Effect.sleep("1 second")
  yield* move(one, 3)
  yield* move(other, 5)
  yield* Effect.sleep("1 second")
  for (const player of [one, other]) expect(yield* look(player)).toEqual({ [one]: 3, [other]: 5 })
})

/** Enough matches to need every node. */
const round = (name: string) => Effect.forEach([1, 2, 3, 4], (n) => match(`ann ${name} ${n}`, `bob ${name} ${n}`))

const takeover = Effect.sleep("5 seconds")

const story = Effect.gen(function*() {
  const cluster = yield* TestCluster.make(node, { nodes: ["a", "b", "c"] })
  const { a, b, c } = cluster.nodes
  yield* takeover
  yield* a.run(round("at first"))

  yield* a.kill
  yield* takeover
  yield* b.run(round("after the kill"))

  yield* a.restart()
  yield* takeover
  yield* cluster.cut(b, [a, c])
  yield* takeover
  yield* c.run(round("in the majority"))
  expect(yield* b.run(Effect.flip(look("ann at first 1")))).toMatchObject({ _tag: "AskTimeout" }) // b runs no second ann

  yield* cluster.heal
  yield* takeover
  yield* b.run(play("eve"))
  yield* c.run(play("max")) // there is one matchmaker, so the two meet
  yield* Effect.sleep("1 second")
  expect(yield* a.run(look("eve"))).toEqual({ eve: 0, max: 0 })
})

it.sim("the game goes on after a kill, and during a partition", { seeds: 2, timeout: 120_000 }, story)
