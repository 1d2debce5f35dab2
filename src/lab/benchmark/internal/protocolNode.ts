/**
 * Runs a `Protocol` as a layer and an operation. The layer needs only `Network` and `Storage`, so the simulator and
 * real processes both use it, through `Variant`.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ActorSystem from "../../../actor/ActorSystem.js"
import * as NodeId from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ProtocolNode from "../../../node/ProtocolNode.js"
import type { OfBroadcast, OfProtocol, Variant } from "./definition.js"
import { maxInFlight } from "./generator.js"
import { plainData } from "./plainData.js"

class Hosted
  extends Context.Service<Hosted, { readonly node: ProtocolNode.ProtocolNode<Vocabulary>; readonly events: Events }>()(
    "synod/internal/BenchmarkedProtocol"
  )
{}

export const ofProtocol = (
  definition: OfProtocol<Vocabulary> | OfBroadcast<Vocabulary>,
  nodes: ReadonlyArray<string>
): Pick<Variant, "event" | "layerOf" | "operation"> => {
  const { codecs = { message: plainData, record: plainData, durable: plainData }, protocol, request } = definition
  const operationOf = "operationOf" in definition ? definition.operationOf : undefined
  const isRefusal = "isRefusal" in definition ? definition.isRefusal : undefined
  const start = (name: string) =>
    Effect.gen(function*() {
      const events = new Events()
      const node = yield* ProtocolNode.make({
        protocol: operationOf === undefined ? protocol : acknowledging(protocol),
        node: NodeId.make(name),
        nodes: nodes.map((one) => NodeId.make(one)),
        cluster: "benchmark",
        codecs: ProtocolNode.completed(protocol, codecs),
        onEvent: (event) => events.add(operationOf?.(event), event)
      })
      return { node, events }
    })
  return {
    // a variant has forgotten which services its layer provides
    layerOf: (name) =>
      Layer.provide(Layer.effect(Hosted, start(name)), ActorSystem.layerLocal()) as ReturnType<Variant["layerOf"]>,
    operation: (n) =>
      Effect.flatMap(
        Effect.flatMap(Hosted, ({ node }) => node.request(request(n))),
        (reply) =>
          isRefusal?.(reply, n) === true
            ? Effect.fail(new Error("the node has refused, or left the outcome open"))
            : Effect.succeed(reply)
      ),
    event: operationOf && ((n) => Effect.flatMap(Hosted, ({ events }) => events.take(n)))
  }
}

/** Answers each request at once. A node would otherwise keep all requests of a protocol without replies. */
const acknowledging = (protocol: Protocol<Vocabulary>): Protocol<Vocabulary> => ({
  ...protocol,
  onRequest: (state, id, request, out) => {
    const next = protocol.onRequest!(state, id, request, out) // `resolve` has checked it
    out.now.reply(id, null)
    return next
  }
})

/** The first event of each operation at one node. It may come before the generator asks for it. */
class Events {
  private readonly early = new Map<number, unknown>()
  private readonly waiting = new Map<number, (event: Effect.Effect<unknown>) => void>()

  add(n: number | undefined, event: unknown): void {
    if (n === undefined || this.early.has(n)) return
    const resume = this.waiting.get(n)
    if (resume !== undefined) {
      this.waiting.delete(n)
      return resume(Effect.succeed(event))
    }
    this.early.set(n, event)
    if (this.early.size > maxInFlight) this.early.delete(this.early.keys().next().value!)
  }

  take(n: number): Effect.Effect<unknown> {
    return Microtask.callback((resume) => {
      const event = this.early.get(n)
      if (this.early.delete(n)) return resume(Effect.succeed(event))
      this.waiting.set(n, resume)
      return Effect.sync(() => {
        this.waiting.delete(n)
      })
    })
  }
}
