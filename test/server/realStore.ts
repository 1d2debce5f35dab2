/** The HTTP side over a store of one node in memory. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Network from "synod/network/Network"
import * as Server from "synod/server/http/server"
import { KeyValue } from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"

export const serveStore = (
  options: Partial<Raft.Options> = {},
  settings: Partial<Server.Options> = {}
) =>
  Effect.gen(function*() {
    const context = yield* Layer.build(
      KeyValue.layer.pipe(
        Layer.provide(Raft.layer({ node: "a", nodes: ["a"], timeout: "1 minute", ...options })),
        Layer.provideMerge(Layer.merge(Network.layerMemory(), Storage.layerMemory))
      )
    )
    const store = Context.get(context, KeyValue)
    const server = yield* Server.make({
      listen: { host: "127.0.0.1", port: 0 },
      algorithm: "raft",
      store,
      network: Context.get(context, Network.Network),
      maxValueBytes: 1_000,
      maxInFlight: 64,
      ...settings
    })
    const origin = `http://127.0.0.1:${server.address.port}`
    const ask = (method: string, path: string, body?: RequestInit["body"], headers: Record<string, string> = {}) =>
      Effect.promise(async () => {
        const answer = await fetch(`${origin}${path}`, { method, headers, ...(body !== undefined && { body }) })
        const text = await answer.text()
        return { status: answer.status, text, headers: answer.headers, json: () => JSON.parse(text) }
      })
    return { ask, origin, port: server.address.port, server, store }
  })
