/** What only the listener does. The tests of routes and sockets run against it too. */
import { Context, Effect, Exit, Layer, Logger, ManagedRuntime, Scope } from "effect"
import { once } from "node:events"
import { createServer, ServerResponse } from "node:http"
import { connect } from "node:net"
import { buffer } from "node:stream/consumers"
import { ActorGateway, ActorStore, DurableActors } from "synod"
import { expect, it, onTestFinished } from "vitest"
import { WebSocket } from "ws"
import { DeskLive, Desks, rules } from "./desk.js"

const Guest = Context.Service("Guest")

const begin = async (options = {}, middleware = (_request, _response) => {}) => {
  const [scope, lines] = [Effect.runSync(Scope.make()), []]
  const node = ManagedRuntime.make(Layer.mergeAll(
    Layer.provide(DurableActors.layer([DeskLive], { timeout: "1 minute" }), ActorStore.layerMemory),
    Layer.succeed(Guest, { id: "guest" }),
    Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
  ))
  const stop = () => Effect.runPromise(Scope.close(scope, Exit.void))
  onTestFinished(() => stop().then(() => node.dispose()))
  const made = ActorGateway.makeListener([Desks], { ...rules, prefix: "/actors", ...options })
  const listener = await node.runPromise(Scope.provide(made, scope))
  const server = createServer(async (request, response) => {
    await middleware(request, response)
    listener(request, response)
  })
  onTestFinished(() => server.close().closeAllConnections())
  await once(server.on("upgrade", listener.upgrade).listen(0, "127.0.0.1"), "listening")
  const { port } = server.address()
  const open = (path, init?, type = "application/json") =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      headers: { authorization: "Bearer ann", "content-type": type },
      ...init
    })
  /** The body has no announced length. */
  const add = async (text = `{"by":0}`, prefix = "/actors", type?) => {
    const init = { method: "POST", body: new Blob([text]).stream(), duplex: "half" }
    const answer = await open(`${prefix}/Desk/x/Add`, init, type)
    return `${answer.status} ${await answer.text()}`
  }
  const dial = async (prefix = "/actors") => {
    const socket = new WebSocket(`ws://127.0.0.1:${port}${prefix}/socket`)
    await once(socket, "open")
    return socket
  }
  return { add, dial, lines, listener, open, port, server, stop }
}

const parser = (fieldsOf) => async (request) => Object.assign(request, fieldsOf(await buffer(request)))

it("leaves a request that offers HTTP/2 to the server's own routes, with its body", async () => {
  const { port } = await begin({}, (request) => request.url = request.url.replace("/own", "/actors/Desk/x/Add"))
  const socket = connect(port, "127.0.0.1")
  socket.write(
    "POST /own HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nAuthorization: Bearer ann\r\n" +
      `Content-Type: application/json\r\nContent-Length: 8\r\n\r\n{"by":2}`
  )
  expect(String(await buffer(socket))).toMatch(/^HTTP\/1.1 200.*"ann 2"/s)
})

it("serves only the paths below its prefix", async () => {
  const { add, dial } = await begin({ prefix: "/api/actors/" })
  expect(await add(undefined, "/api/actors")).toBe(`200 "ann 0"`)
  await dial("/api/actors")
  for (const prefix of ["", "/api", "/api/actors2"]) {
    expect(await add(undefined, prefix)).toMatch(/^404.*below \/api\/actors\//)
    await expect(dial(prefix)).rejects.toThrow(/404/)
  }
  for (const prefix of ["actors", "/actors/*"]) await expect(begin({ prefix })).rejects.toThrow(/a prefix looks like/)
})

it.each([undefined, "/Desk"])("removes no path that a router has removed; prefix: %s", async (prefix) => {
  const mount = (request) => Object.assign(request, { originalUrl: request.url, url: request.url.slice(5) })
  expect(await (await begin({ prefix }, mount)).add(undefined, "/Desk")).toBe(`200 "ann 0"`)
})

it.each([
  ["JSON", (bytes) => ({ body: JSON.parse(bytes) }), `{"by":2}`],
  ["text", (bytes) => ({ body: String(bytes) }), `{"by": 2}`],
  ["bytes", (body) => ({ body }), `{"by": 2}`],
  ["JSON and bytes", (rawBody) => ({ body: JSON.parse(rawBody), rawBody }), `{"by": 2}`]
])("reads and limits a body that a parser has left as %s", async (_, fieldsOf, seen) => {
  const reading = { authenticate: ({ request }) => Effect.map(request.text, (id) => ({ id })) }
  for (const [options, user] of [[{}, "ann"], [reading, seen]]) {
    const { add } = await begin(
      { ...options, limits: { maxMessageBytes: 100, accessTimeout: 60_000 } },
      parser(fieldsOf)
    )
    expect(await add(`{"by": 2}`)).toBe(`200 ${JSON.stringify(`${user} 2`)}`)
    expect(await add(`{"by":"${"x".repeat(100)}"}`)).toMatch(/^413/)
  }
})

it.each([
  ["nothing", undefined, undefined],
  ["a form", { by: 1 }, "application/x-www-form-urlencoded"],
  ["a BigInt", { by: 1n }, undefined]
])("refuses a body of which a parser has left %s", async (_, body, type) => {
  const { add } = await begin({}, parser(() => ({ body })))
  expect(await add(undefined, undefined, type)).toMatch(/^400.*mount the gateway first/)
})

it("gives its services to the rules", async () => {
  const { add } = await begin({
    authenticate: () => Effect.map(Guest, (user) => user),
    limits: { accessTimeout: 60_000 }
  })
  expect(await add()).toBe(`200 "guest 0"`)
})

it("ends its streams and sockets with its Scope, and then refuses calls", async () => {
  const { add, dial, lines, open, stop } = await begin()
  const [stream, closed] = [await open("/actors/Desk/x/events"), once(await dial(), "close")]
  await stop()
  await Promise.allSettled([stream.text()])
  expect([(await closed)[0], lines]).toEqual([1001, []])
  expect(await add()).toMatch(/^503.*has stopped/)
})

it("logs a response that it cannot write, and drops its connection", async () => {
  const { add, lines } = await begin({}, (_, response) => response.flushHeaders())
  await expect(add()).rejects.toThrow()
  expect(lines.join()).toMatch(/has met a defect/)
})

it("drops a connection that asks for an upgrade behind an open response", async () => {
  const { add, port } = await begin()
  const head = (path) => `GET /actors/${path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ann\r\n`
  const socket = connect(port, "127.0.0.1").resume()
  socket.write(`${head("Desk/x/events")}\r\n${head("socket")}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`)
  await once(socket, "close")
  expect(await add()).toMatch(/^200/)
})

/** Gives upgrades to the server's own routes, as `@fastify/websocket` does. */
const routing = (server) => (request, socket) => {
  const response = new ServerResponse(request)
  response.assignSocket(socket.on("error", () => {}))
  server.emit("request", request, response)
}

it.each([
  ["alone", (router) => [router]],
  ["before listener.upgrade", (router, own) => [router, own]],
  ["behind listener.upgrade", (router, own) => [own, router]]
])("serves sockets through a router of upgrades %s, and ends them with the server", async (_, listenersOf) => {
  const { dial, listener, port, server } = await begin()
  server.removeAllListeners("upgrade")
  for (const one of listenersOf(routing(server), listener.upgrade)) server.on("upgrade", one)

  const refused = connect(port, "127.0.0.1")
  refused.write("GET /actors/socket HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
  expect(String(await buffer(refused))).toMatch(/^HTTP\/1.1 400/)

  const socket = await dial()
  const [[code]] = await Promise.all([once(socket, "close"), once(server.close(), "close")])
  expect(code).toBe(1001)
})
