/** A client and a gateway with different versions of the protocol refuse each other, and say what to do. */
import { Effect } from "effect"
import { makeClient } from "synod/durable/gateway/internal/client/client"
import { protocolVersion } from "synod/durable/gateway/internal/rpc/group"
import { expect } from "vitest"
import { story } from "../actors/stage.js"
import { Add, begin, collect, Sum, Tills } from "./pages.js"

const add = (client) => Effect.flip(client.ask(Tills, "x", new Add({ by: 1 })))

for (
  const [version, error] of [
    [undefined, { _tag: "ClientOutdated", reason: "Protocol", json: expect.stringContaining("reload the page") }],
    [protocolVersion - 1, { _tag: "ClientOutdated", reason: "Protocol" }],
    [protocolVersion + 1, { _tag: "GatewayRefused", detail: expect.stringContaining("upgrade the servers") }]
  ]
) {
  story(`a gateway refuses a socket of the version ${version}`, function*(stage) {
    const { direct, net, page } = yield* begin(stage)
    net.onFrame = (frame, wire) => {
      if (!frame.includes(`"Hello"`)) return
      // the wire drops this frame, and works again for the answer to its replacement
      wire.isMute = true
      wire.onSend = () => wire.isMute = false
      wire.deliver(JSON.stringify({ ...JSON.parse(frame), version }))
    }
    const client = yield* page()
    expect(yield* add(client)).toMatchObject(error)
    expect(yield* collect(client.watch(Tills, "x", new Sum()))).toMatchObject([error])
    expect(yield* direct(new Sum())).toBe(0)
  })
}

for (
  const [version, error] of [
    [undefined, { _tag: "GatewayRefused", detail: expect.stringContaining("lacks the header synod-version") }],
    [protocolVersion - 1, { _tag: "GatewayRefused", detail: expect.stringContaining("upgrade the servers") }],
    [protocolVersion + 1, { _tag: "ClientOutdated", reason: "Protocol" }]
  ]
) {
  story(`a client over HTTP refuses a gateway of the version ${version}`, function*(stage) {
    const { direct, world } = yield* begin(stage, { transport: "HTTP" })
    const headers = new Headers({ "synod-gateway": "true", ...version && { "synod-version": version } })
    const http = (...request) => Effect.map(world.http(...request), (head) => ({ ...head, headers }))
    expect(yield* add(yield* makeClient({ url: "g1", token: "ann" }, { http }))).toMatchObject(error)
    expect(yield* direct(new Sum())).toBe(0)
  })
}
