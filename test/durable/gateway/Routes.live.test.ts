import { Effect, Exit, References, Scope, Stream } from "effect"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import { once } from "node:events"
import { request as post } from "node:http"
import { connect } from "node:net"
import { text } from "node:stream/consumers"
import { failureIn, requestOf } from "synod/durable/gateway/internal/routes/wire"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { DeskLive, Desks, message } from "./desk.js"
import { forms, served } from "./served.js"

const until = (test) => vi.waitUntil(test, { timeout: 20_000, interval: 2 })

const beginWith = async (form, options?) => {
  const scope = Effect.runSync(Scope.make())
  const stop = () => Effect.runPromise(Scope.close(scope, Exit.void))
  const gateway = await Effect.runPromise(
    Scope.provide(served(DeskLive, Desks, options, form), scope).pipe(
      Effect.provideService(References.MinimumLogLevel, "None")
    )
  )
  onTestFinished(() => (gateway.server.closeAllConnections(), stop()))
  const follow = async (path, headers?) => {
    const answer = Object.assign(await gateway.open("GET", `/Desk/x/${path}`, undefined, headers), { text: "" })
    answer.on("data", (data) => answer.text += data)
    await until(() => answer.text.includes("data:"))
    return answer
  }
  return {
    ...gateway,
    follow,
    stop,
    add: (by, headers?) => gateway.send("POST", "/Desk/x/Add", `{"by":${by}}`, headers)
  }
}

const accessors = {
  text: (request) => request.text,
  json: (request) => Effect.map(request.json, JSON.stringify),
  arrayBuffer: (request) => Effect.map(request.arrayBuffer, (bytes) => String(Buffer.from(bytes))),
  stream: (request) => Effect.map(Stream.runCollect(request.stream), (pieces) => pieces.join("")),
  form: (request) => Effect.map(request.urlParamsBody, ([[name]]) => name),
  modified: (request) => request.modify({ url: "/" }).text,
  service: () => Effect.flatMap(HttpServerRequest.HttpServerRequest, (request) => request.text),
  dying: (request) => Effect.orDie(request.text)
}

const byAccessor = ({ request, token }) => Effect.map(accessors[token](request), (id) => ({ id }))

describe.each(forms)("%s", (form) => {
  const begin = (options?) => beginWith(form, options)

  it("executes a key once for each user, and gives each outcome its status", async () => {
    const { add, send } = await begin({ authorize: ({ id }) => id === "x" })
    const key = { "Idempotency-Key": "k" }
    expect([await add(1, key), await add(1, key)]).toEqual([[200, "ann 1"], [200, "ann 1"]])
    expect(await add(1, { ...key, authorization: "bearer bob" })).toEqual([200, "bob 2"])
    expect(await add(1, { ...key, "synod-tell": "true" })).toEqual([200, null])
    expect(await add(-3)).toEqual([422, { _tag: "Declared", failure: -3 }])
    const cases = [
      [409, add(2, key)],
      [401, add(1, { authorization: "" })],
      [401, send("GET", "/openapi.json", "", { authorization: "" })],
      [403, add(1, { "synod-user": "bob" })],
      [403, send("GET", "/Desk/y/events")],
      [504, add(1, { "synod-age": "99999999999" })],
      [400, add(1, { "synod-timeout": "soon" })],
      [400, add(1, { "idempotency-key": "" })],
      [400, send("POST", "/Desk/x/Add?key=k", `{"by":1}`)],
      [400, send("POST", "/Desk/x/Add", Buffer.from([255]))],
      [400, send("GET", "/Desk/utf16,AA/Total")],
      [400, send("GET", "/Desk/x/events?after=1&after=2")],
      [405, send("GET", `/Desk/x/Add?fields={"by":1}`)],
      [404, send("GET", "/Desk/x/Hidden")],
      [404, send("POST", "/Desk/x/Reset")],
      [404, send("PUT", "/Desk/x/Add", `{"by":1}`)],
      [413, send("POST", "/Desk/x/Add", " ".repeat(70_000))],
      [413, send("POST", "/Desk/x/Add", [" ".repeat(40_000), " ".repeat(40_000)])],
      [200, send("POST", "/Desk/x/Echo", [`{"length"`, " ".repeat(60_000), ":1}"])],
      [500, send("POST", "/Desk/x/Crash")]
    ]
    const answers = await Promise.all(cases.map(([, answer]) => answer))
    expect(answers.map(([status]) => status)).toEqual(cases.map(([status]) => status))
    expect(JSON.stringify(answers)).not.toMatch(/swordfish/)
    expect([await send("GET", "/Desk/x/Total"), await send("GET", "/user")]).toEqual([[200, 2], [200, { user: "ann" }]])
    expect(["<html>", "null", `{"_tag":"Other"}`].map(failureIn)).toEqual([undefined, undefined, undefined])
  })

  it("carries any id and key", async () => {
    const seen = []
    const { send, url } = await begin({ authorize: ({ id }) => seen.push(id) > 0 })
    const plain = ["a/b", "%2F", "a b?#;+", "é😀", "events", "utf16,AGE", "x".repeat(4_096)]
    const ids = [...plain, "", ".", "..", "\ud800", "\n", "語".repeat(4_096)]
    for (const id of ids) {
      const { headers, path } = requestOf(message("Add", {}, { id, key: ` ${id.slice(0, 9)}`, age: 1e-7 }))
      const init = { method: "POST", body: `{"by":1}`, headers: { ...headers, authorization: "Bearer ann" } }
      expect(await (await fetch(url + path, init)).json()).toBe("ann 1")
    }
    for (const id of plain) expect(await send("GET", `/Desk/${encodeURIComponent(id)}/Total`)).toEqual([200, 1])
    expect(seen).toEqual([...ids, ...plain])
  })

  it("shows the head of a request to the rules", async () => {
    const authenticate = ({ request }) => {
      const { cookies, method, originalUrl, remoteAddress, url } = request
      return {
        id: [method, url, originalUrl, cookies.name, remoteAddress.value, request.modify({ url: "/a" }).url].join(" ")
      }
    }
    expect(await (await begin({ authenticate })).send("GET", "/user", "", { cookie: "a=b; name=ann", host: "a" }))
      .toEqual([200, { user: "GET /user http://a/actors/user ann 127.0.0.1 /a" }])
  })

  it("takes a body that authenticate has read", async () => {
    const authenticate = ({ request }) => Effect.map(request.text, (text) => ({ id: `length ${text.length}` }))
    const { add, send } = await begin({ authenticate })
    expect([await add(1), await send("POST", "/Desk/x/Total", [""])]).toEqual([[200, "length 8 1"], [200, 1]])
  })

  it("limits a body that authenticate reads in any way, and refuses before its end", async () => {
    const { send, server } = await begin({
      authenticate: byAccessor,
      limits: { maxMessageBytes: 100, accessTimeout: 60_000 }
    })
    for (const name of Object.keys(accessors)) {
      for (const more of [{}, { expect: "100-continue" }]) {
        const headers = { authorization: `Bearer ${name}`, ...more }
        expect(await send("POST", "/Desk/x/Add", [`{"by"`, ":0}"], headers)).toEqual([200, `{"by":0} 0`])
        const path = "/actors/Desk/x/Add"
        const endless = post({ host: "127.0.0.1", port: server.address().port, method: "POST", path, headers })
        endless.on("error", () => {}).write(" ".repeat(101))
        expect((await once(endless, "response"))[0].statusCode).toBe(413)
        endless.destroy()
      }
    }
  })

  it("answers pipelined calls in order, and counts none that has been read", async () => {
    const { server } = await begin({ limits: { maxTransitBytes: 300_000 } })
    let text = ""
    const socket = connect(server.address().port, "127.0.0.1").on("data", (data) => text += data)
    const head =
      "POST /actors/Desk/x/Echo HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ann\r\nContent-Length: 16\r\n\r\n"
    const lengths = [30_000, 10_000, 20_000]
    for (let round = 0; round < 8; round++) {
      text = ""
      socket.write(lengths.map((length) => `${head}{"length":${length}}`).join(""))
      await until(() => text.match(/"x+"/g)?.length === 3)
      expect(text.match(/"x+"/g).map(({ length }) => length - 2)).toEqual(lengths)
    }
  })

  it("streams events and views, and continues after the last id", async () => {
    const { add, follow } = await begin()
    await add(5)
    await add(6)
    const streams = await Promise.all([
      follow("events"),
      follow("events?after=0", { "Last-Event-ID": "1" }),
      follow("Total/watch"),
      follow("Total/watch?incremental=true")
    ])
    await add(7)
    await until(() => streams.every(({ text }) => text.includes("id: 3")))
    const [view, event] = ["event: view\nid: 2\ndata: 11\n\n", `id: 3\ndata: "7"\n\n`]
    expect(streams.map(({ text }) => text.replaceAll(":\n\n", ""))).toEqual([
      `event: position\nid: 2\ndata: 2\n\n${event}`,
      `id: 2\ndata: "6"\n\n${event}`,
      `${view}event: view\nid: 3\ndata: 18\n\n`,
      view + event
    ])
    const lost = await follow("events?after=9")
    await until(() => lost.complete)
    expect(lost.text).toContain(`event: failure\ndata: {"_tag":"EventsLost"`)
  })

  it("frees the place of a reader that leaves, and stops while another reads", async () => {
    const { follow, open, stop } = await begin({ limits: { maxSubscriptions: 1 } })
    const first = await follow("events")
    const again = async () => (await open("GET", "/Desk/x/events")).resume()
    expect(await again()).toMatchObject({ statusCode: 429, headers: { "retry-after": expect.stringMatching(/^\d+$/) } })
    first.destroy()
    await until(async () => (await again()).statusCode === 200)
    await stop()
  })

  /** Sends an upgrade with the first byte of its body, and returns when the server has got that. */
  const beginUpgrade = async (server, protocol) => {
    const socket = connect(server.address().port, "127.0.0.1").on("error", () => {})
    socket.write(
      `POST /actors/Desk/x/Add HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n` +
        "Authorization: Bearer ann\r\nContent-Length: 8\r\n\r\n{"
    )
    const [request] = await once(server, "upgrade")
    return { socket, request }
  }

  it("reads the body of a request that offers another protocol, however it arrives", async () => {
    const { add, server } = await begin()
    expect(await add(1, { connection: "upgrade", upgrade: "h2c" })).toEqual([200, "ann 1"])
    const { socket } = await beginUpgrade(server, "h2c")
    socket.write(`"by":1}`)
    expect(await text(socket)).toMatch(/^HTTP\/1.1 200.*"ann 2"/s)
  })

  it.each(["h2c", "websocket"])("outlives a reset within the body of an upgrade to %s", async (protocol) => {
    const { add, server } = await begin()
    const { request, socket } = await beginUpgrade(server, protocol)
    socket.resetAndDestroy()
    await until(() => request.socket.destroyed)
    expect(await add(1)).toEqual([200, "ann 1"])
  })

  it("keeps no connection alive once its server stops", async () => {
    const { open, server } = await begin({ authorize: ({ id }) => id === "x" || Boolean(server.close()) })
    const connection = async (id) => (await open("GET", `/Desk/${id}/Total`)).resume().headers.connection
    expect([await connection("x"), await connection("last")]).toEqual(["keep-alive", "close"])
  })

  it("lets an EventSource try again after a passing refusal, and only then", async () => {
    const { follow, open } = await begin({ limits: { maxSubscriptions: 1 } })
    const accept = "text/event-stream"
    expect((await open("GET", "/Other/x/events", "", { accept })).statusCode).toBe(404)
    await follow("events")
    expect((await open("GET", "/Desk/x/events", "", { accept })).statusCode).toBe(200)
    expect((await follow("events", { accept })).text).toMatch(/^retry: \d+\nevent: failure\n.*Limit/)
  })

  it("frees the places of pipelined streams with their connection", async () => {
    let checks = 0
    const { open, server } = await begin({ authorize: () => ++checks > 0, limits: { maxSubscriptions: 3 } })
    const socket = connect(server.address().port, "127.0.0.1")
    socket.write("GET /actors/Desk/x/events HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ann\r\n\r\n".repeat(3))
    await until(() => checks === 3)
    socket.destroy()
    await until(async () => (await open("GET", "/Desk/x/events")).resume() && checks === 6)
  })

  it("hears the errors of an upgraded connection before any middleware runs", async () => {
    const { open, server } = await begin()
    let listeners
    server.prependListener("upgrade", (_, socket) => listeners = socket.listenerCount("error"))
    await open("GET", "/socket", "", { connection: "upgrade", upgrade: "websocket" })
    expect(listeners).toBeGreaterThan(0)
  })
})

it("reads and limits the body of a Request of the web, also after a middleware", async () => {
  const authenticate = (credentials) => credentials.token === "ann" ? { id: "ann" } : byAccessor(credentials)
  const { app } = await beginWith("the app", { authenticate, limits: { maxMessageBytes: 100, accessTimeout: 60_000 } })
  const send = (token, tag, body, middleware = Effect.void) => {
    const init = { method: "POST", body, duplex: "half", headers: { authorization: `Bearer ${token}` } }
    const request = HttpServerRequest.fromWeb(new Request(`http://localhost/Desk/x/${tag}`, init))
    return Effect.andThen(middleware, app).pipe(
      Effect.provideService(HttpServerRequest.HttpServerRequest, request),
      Effect.map((response) => [response.status, JSON.parse(Buffer.from(response.body.body))]),
      Effect.scoped,
      Effect.runPromise
    )
  }
  for (const body of [undefined, "", "{}"]) expect(await send("ann", "Total", body)).toEqual([200, 0])
  expect(await send("ann", "Add", `{"by":0}`, accessors.service())).toEqual([200, "ann 0"])
  for (const name of Object.keys(accessors)) {
    expect(await send(name, "Add", `{"by":0}`)).toEqual([200, `{"by":0} 0`])
    const endless = new ReadableStream({ pull: (out) => out.enqueue(new Uint8Array(60)) })
    expect((await send(name, "Add", endless))[0]).toBe(413)
  }
})

it("leaves a body that authenticate has read to a middleware after it", async () => {
  const { app } = await beginWith("the app", { authenticate: byAccessor, limits: { accessTimeout: 60_000 } })
  const init = { method: "POST", body: `{"by":0}`, headers: { authorization: "Bearer text" } }
  const request = HttpServerRequest.fromWeb(new Request("http://localhost/Desk/x/Add", init))
  const served = Effect.scoped(Effect.provideService(app, HttpServerRequest.HttpServerRequest, request))
  expect(await Effect.runPromise(Effect.flatMap(served, () => request.text))).toBe(init.body)
})
