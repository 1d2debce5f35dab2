import { Effect, Layer, ManagedRuntime } from "effect"
import { createServer, request } from "node:http"
import { ActorStore, DurableActors } from "synod"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { WebSocket } from "ws"
import { desk, DeskLive, Desks, message, peerOf, rules } from "./desk.js"
import { forms, mounted } from "./served.js"

const until = (test) => vi.waitUntil(test, { timeout: 30_000, interval: 2 })

const beginWith = async (form) => {
  const [server, connections] = [createServer(), []]
  server.on("connection", (one) => connections.push(one))
  const options = { ...rules, origins: ["https://friend.example"], limits: { maxRequestsPerSecond: 10_000 } }
  const runtime = ManagedRuntime.make(
    mounted(form, server, Desks, options).pipe(
      Layer.provide(DurableActors.layer([DeskLive])),
      Layer.provide(ActorStore.layerMemory)
    )
  )
  onTestFinished(() => runtime.dispose())
  await runtime.runPromise(Effect.void)
  const origin = `http://127.0.0.1:${server.address().port}`
  const connect = async (headers = {}) => {
    const socket = new WebSocket(`${origin}/actors/socket`, { headers })
    onTestFinished(() => socket.terminate())
    const peer = peerOf((text) => socket.send(text))
    socket.on("message", peer.receive).on("close", (code) => peer.closed = code)
    await new Promise((resolve, reject) => socket.on("open", resolve).on("error", reject))
    const first = (tag, payload) => {
      const values = peer.request(tag, payload)
      return until(() => values[0])
    }
    expect((await first("Hello", { token: "ann" })).user).toBe("ann")
    return Object.assign(peer, { first, socket, raw: connections.at(-1) })
  }
  const send = (path, method, headers) =>
    new Promise((resolve, reject) =>
      request(`${origin}/actors${path}`, { method, headers, agent: false }, (answer) => resolve(answer.resume()))
        .on("error", reject).end()
    )
  return { connect, origin, runtime, send }
}

describe.each(forms)("%s", (form) => {
  const begin = () => beginWith(form)

  it("admits pages of its own origin and of the list, also on a socket", async () => {
    const { connect, origin, send } = await begin()
    await connect({ origin })
    await connect({ origin: "https://friend.example" })
    for (
      const headers of [
        { origin: "https://other.example" },
        { origin: "null" },
        { origin, "x-forwarded-proto": "https" }
      ]
    ) {
      await expect(connect(headers)).rejects.toThrow(/403/)
      expect((await send("/Desk/x/Wait", "POST", headers)).statusCode).toBe(403)
    }
    for (const method of ["OPTIONS", "POST"]) {
      const { headers } = await send("/Desk/x/Wait", method, { origin: "https://friend.example" })
      expect(headers["access-control-allow-origin"]).toBe("https://friend.example")
      expect(headers["access-control-expose-headers"]).toContain("synod-gateway")
    }
  })

  it("refuses a wrong handshake, and stops although sockets are open", async () => {
    const { connect, runtime, send } = await begin()
    expect((await send("/socket", "GET", { connection: "upgrade", upgrade: "websocket" })).statusCode).toBe(400)
    const peer = await connect()
    await peer.first("Events", desk)
    await runtime.dispose()
    expect(await until(() => peer.closed)).toBe(1001)
  })

  it("does not collect a frame that is too large", async () => {
    const { raw, socket } = await (await begin()).connect()
    socket.send(Buffer.alloc(8_000_000), { fin: false })
    await until(() => raw.destroyed)
    expect(raw.bytesRead).toBeLessThan(600_000)
  })

  it("holds one update for a peer that acknowledges without reading, and loses none", async () => {
    const { connect } = await begin()
    const [deaf, writer] = [await connect(), await connect()]
    const streams = [1, 2, 3, 4].map(() => deaf.request("Events", { ...desk, after: 0 }))
    deaf.socket.pause()
    for (let i = 0; i < 40; i++) {
      await writer.first("Call", message("Shout", { length: 100_000 }))
      for (const requestId of [1, 2, 3, 4]) deaf.send({ _tag: "Ack", requestId, length: 1e9 })
    }
    expect(deaf.raw.writableLength).toSatisfy((bytes) => bytes > 0 && bytes < 1_000_000)
    deaf.socket.resume()
    await until(() => streams.every((updates) => updates.flatMap(({ events }) => events).length === 40))
  })

  it.each([
    ["answers", (peer) => peer.request("Call", message("Echo", { length: 400_000 }))],
    ["pongs", (peer) => Array.from({ length: 100 }, () => peer.send({ _tag: "Ping" }))]
  ])("closes a socket whose %s pile up", async (_, more) => {
    const peer = await (await begin()).connect()
    peer.socket.pause()
    await until(() => (peer.request("Call", message("Echo", { length: 100_000 })), peer.raw.writableLength > 0))
    await until(() => (more(peer), peer.raw.destroyed))
  })

  it("counts the whole buffers that tiny fragments keep in memory", async () => {
    const { raw, socket } = await (await begin()).connect()
    for (let i = 0; i < 100 && !raw.destroyed; i++) {
      socket.send("x", { fin: false })
      for (let j = 0; j < 400; j++) socket.pong(Buffer.alloc(125))
      await new Promise(setImmediate)
    }
    await until(() => raw.destroyed)
  })

  it("closes a socket whose pongs of the WebSocket protocol pile up", async () => {
    const { raw, socket } = await (await begin()).connect()
    raw.cork()
    for (let i = 0; i < 1_000; i++) socket.ping()
    await until(() => raw.destroyed)
  })
})
