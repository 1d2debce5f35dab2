/** A program on `ActorNode` ends when its release is refused. These nodes are real: the simulator leaves a refused node running. */
import { Cause, Effect, Exit, Layer, Logger, Schema, Scope } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ClusterNode } from "synod/cluster"
import { ActorNode, DurableActors } from "synod/durable"
import { afterAll, beforeAll, expect, test } from "vitest"
import { cart, change } from "../deploys/cart.js"

const data = mkdtempSync(join(tmpdir(), "synod-refusal-"))
const [first, refused] = [cart({ n: Schema.Int }, { n: 0 }), cart({ n: Schema.String }, { n: "" })]
const nodeOf = (type) => ActorNode.layer([type], { data, partitions: 1, timeout: "1 minute" })
const silent = Logger.layer([Logger.make(() => {})])
const run = (effect) => Effect.runPromiseExit(Effect.provide(effect, silent))

beforeAll(async () => {
  expect(await run(Effect.provide(change(first, "ann", { n: 1 }), nodeOf(first)))).toSatisfy(Exit.isSuccess)
})
afterAll(() => rmSync(data, { recursive: true }))

test.each([
  ["its own node", nodeOf(refused)],
  ["a ClusterNode", Layer.provide(ActorNode.layer([refused], { partitions: 1 }), ClusterNode.layer({ data }))]
])("a launched server on %s is closed, and fails with the refusal", async (_, node) => {
  let isClosed = false
  const server = Layer.effectDiscard(Effect.andThen(
    Effect.forkScoped(DurableActors.ready),
    Effect.addFinalizer(() => Effect.sync(() => isClosed = true))
  ))
  const exit = await run(Layer.launch(Layer.provide(server, node)))
  expect([Cause.squash(exit.cause)._tag, isClosed]).toEqual(["IncompatibleActor", true])
})

test("a program that catches the refusal continues, although a worker fails with it later", async () => {
  const worker = Effect.forkChild(DurableActors.ready)
  const program = Effect.tap(Effect.flip(DurableActors.ready), Effect.andThen(worker, Effect.sleep(1_200)))
  expect(await run(Effect.provide(program, nodeOf(refused)))).toMatchObject({ value: { _tag: "IncompatibleActor" } })
})

test.each([
  ["nothing waits for it", Layer.empty],
  ["a worker has failed with it", Layer.effectDiscard(Effect.forkScoped(DurableActors.ready))]
])(
  "the refusal is an uncaught exception if the fiber that has built the layer has ended, and %s",
  async (_, worker) => {
    const scope = Effect.runSync(Scope.make())
    const uncaught = new Promise((resolve) => process.setUncaughtExceptionCaptureCallback(resolve))
    try {
      await run(Layer.buildWithScope(Layer.provide(worker, nodeOf(refused)), scope))
      expect(await uncaught).toMatchObject({ _tag: "IncompatibleActor" })
    } finally {
      process.setUncaughtExceptionCaptureCallback(null)
      await run(Scope.close(scope, Exit.void))
    }
  }
)
