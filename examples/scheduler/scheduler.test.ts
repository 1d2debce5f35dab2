import { Effect } from "effect"
import { it, TestCluster } from "synod/testing"
import { expect } from "vitest"
import { earnings } from "./billing.ts"
import { resultsOf } from "./customer.ts"
import { main } from "./main.ts"
import { submit, waiting } from "./queue.ts"

const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) => TestCluster.eventually(effect, { within: "1 minute" })
const order = (id: string, document: string) => submit({ id, customer: "ann", document })
const isIdle = Effect.map(waiting, (tasks) => expect(tasks).toEqual([]))

const story = Effect.gen(function*() {
  const cluster = yield* TestCluster.make(main, { nodes: ["a", "b", "c"], links: { loss: 0.02 } })
  const { a, b, c } = cluster.nodes

  yield* soon(a.run(order("1", "[ 1 ]")))
  yield* soon(a.run(order("2", "[ oops")))
  yield* soon(a.run(order("3", "[ 3 ]")))
  yield* soon(b.run(Effect.map(earnings, (cents) => expect(cents).toBeGreaterThan(0))))
  yield* a.kill // the leader dies during its work
  yield* soon(b.run(isIdle))

  yield* a.restart()
  yield* soon(a.run(isIdle))
  yield* cluster.cut(a, [b, c]) // now each side has a leader, but only one side has a majority
  yield* soon(c.run(order("4", "[ 4 ]")))
  yield* soon(c.run(isIdle))

  yield* cluster.heal
  yield* soon(a.run(order("1", "[ 1 ]"))) // a client repeats an old order
  yield* soon(a.run(isIdle))
  expect(yield* soon(a.run(resultsOf("ann")))).toEqual(["[1]", "malformed", "[3]", "[4]"])
  expect(yield* soon(a.run(earnings))).toBe(20)
})

it.sim("each task is billed and delivered once", { seeds: 2, timeout: 120_000 }, story)
