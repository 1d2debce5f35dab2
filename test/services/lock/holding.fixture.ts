/**
 * A process that acquires the lock, writes while it holds it, and never releases it. usage: FOLDER PORT_A PORT_B PORT_C
 */
import * as Effect from "effect/Effect"
import process from "node:process"
import * as NodeId from "synod/core/NodeId"
import { lockNode, patiently, resource, write } from "./lockProcess.js"

const [folder, ...ports] = process.argv.slice(2)
const [a, b, c] = ports.map(Number)

const program = Effect.gen(function*() {
  const { locks, network } = yield* lockNode("c", { a: a!, b: b!, c: c! }, folder!)
  const endpoint = yield* network.join({ node: NodeId.make("c"), channel: resource, codec: write, receive: () => {} })
  yield* patiently(
    locks.withLock("x")(({ token }) =>
      Effect.andThen(Effect.sync(() => endpoint.send(NodeId.make("a"), { token, value: 1 })), Effect.never)
    )
  )
})

await Effect.runPromise(Effect.scoped(program))
