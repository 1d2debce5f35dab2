import { Effect, Layer, ManagedRuntime } from "effect"
import { createServer } from "node:http"
import { ActorStore, DurableActors } from "synod"
import { overFetch } from "synod/durable/gateway/internal/client/http"
import * as ActorClient from "synod/gateway/ActorClient"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { expect, it, onTestFinished, vi } from "vitest"
import { WebSocket } from "ws"
import { listening } from "./listening.js"
import { Add, Negative, Note, rules, Sum, TillLive, Tills } from "./pages.js"

const one = new Add({ by: 1 })
const asGateway = { headers: { "synod-gateway": "true", "synod-version": "2" } }
const until = (test) => vi.waitUntil(test, { timeout: 30_000, interval: 2 })

const begin = async (options = {}) => {
  const [server, connections, clients] = [createServer(), [], []]
  server.on("connection", (socket) => connections.push(socket))
  const runtime = ManagedRuntime.make(
    Layer.unwrap(
      Effect.map(ActorGateway.make([Tills], { ...rules, ...options }), (app) => listening(server, app))
    ).pipe(
      Layer.provide(DurableActors.layer([TillLive])),
      Layer.provide(ActorStore.layerMemory)
    )
  )
  const cut = () => connections.splice(0).forEach((socket) => socket.destroy())
  onTestFinished(() => Promise.all(clients.map((client) => client.close())).then(cut).then(() => runtime.dispose()))
  await runtime.runPromise(Effect.void)
  const url = `http://127.0.0.1:${server.address().port}/actors/`
  return { cut, url, connect: (own) => clients[clients.push(ActorClient.connect({ url, token: "ann", ...own })) - 1] }
}

it.each([["a socket", { WebSocket }], ["fetch", { fetch }]])(
  "promises give answers and errors over %s",
  async (_, way) => {
    const { connect, url } = await begin()
    const client = connect({ ...way, url: [`${url}/../../wrong`, url], token: async () => "zo" })
    for (const id of ["x", "", ".", "..", "a/b?c#%", "李"]) {
      expect(await client.ask(Tills, id, one)).toBe(1)
      expect(await client.tell(Tills, id, one, { key: " \"ключ\"\n" })).toBeUndefined()
      expect(await connect({ WebSocket, token: "zo" }).ask(Tills, id, one, { key: " \"ключ\"\n" })).toBe(2)
      expect(await client.ask(Tills, id, new Sum())).toBe(2)
    }
    expect(await Promise.all([1, 2, 3].map((by) => client.ask(Tills, "y", new Add({ by }))))).toEqual([1, 3, 6])
    await client.tell(Tills, "x", new Note({ text: "0" }))
    await expect(client.ask(Tills, "x", new Add({ by: -9 }))).rejects.toBeInstanceOf(Negative)
    await expect(client.tell(Tills, "x", new Note({ text: "crash" }))).rejects.toMatchObject({ _tag: "StepFailed" })
    await expect(client.tell(Tills, "x", new Note({ text: "x".repeat(70_000) }))).rejects.toMatchObject({
      reason: "TooLarge"
    })
    await expect(connect({ ...way, token: null }).ask(Tills, "x", one)).rejects.toMatchObject({
      reason: "Unauthenticated"
    })
  }
)

it("a call by fetch is executed once if a proxy replaces its answer, and never as another user", async () => {
  const faults = [
    () => Promise.reject(new Error("reset")),
    () => Response.json({}, { status: 502 }),
    () => new Response("<p>")
  ]
  let user = "ann"
  const client = (await begin()).connect({
    token: () => user,
    fetch: async (url, init) => {
      const response = await fetch(url, init)
      return init.method === "POST" && faults.length > 0 ? faults.shift()() : response
    }
  })
  expect(await client.ask(Tills, "x", one)).toBe(1)
  faults.push(() => Promise.reject(user = "bob"))
  await expect(client.ask(Tills, "x", one)).rejects.toMatchObject({ _tag: "OutcomeUnknown" })
  expect(await client.ask(Tills, "x", new Sum())).toBe(2)
})

it("equal watches share a store, which follows its actor while it has listeners", async () => {
  const { connect, cut } = await begin()
  const [client, numbers] = [connect({ WebSocket }), []]
  const { getSnapshot, subscribe } = client.watch(Tills, "x", new Sum())
  expect(client.watch(Tills, "x", new Sum()).subscribe).toBe(subscribe)
  expect([getSnapshot(), client.status.getSnapshot()]).toEqual([{}, "Idle"])
  subscribe(() => {})()
  const leave = subscribe(() => {})
  client.events(Tills, "x", { after: 0, onEvent: async (_, number) => numbers.push(number) })
  for (const total of [1, 2, 3]) {
    cut()
    await client.tell(Tills, "x", one)
    await until(() => getSnapshot().view === total && numbers.length >= total)
  }
  expect([numbers, client.status.getSnapshot()]).toEqual([[1, 2, 3], "Connected"])
  leave()
  await until(() => getSnapshot().view === undefined)
})

it("a client needs no WebSocket, and says what its setting lacks", async () => {
  const { connect } = await begin()
  vi.stubGlobal("WebSocket", undefined)
  const client = connect()
  vi.unstubAllGlobals()
  expect(await client.ask(Tills, "x", one)).toBe(1)
  expect(await new Promise(client.watch(Tills, "x", new Sum()).subscribe)).toEqual({ view: 1 })
  await expect(connect({ url: "/actors" }).ask(Tills, "x", one)).rejects.toThrow(/Only a page/)
  expect(() => connect({ url: [] })).toThrow(/at least one/)
})

it("fetch reports each piece of a body, also within a character", async () => {
  async function* body() {
    for (const byte of Buffer.from(`"李"`)) yield Buffer.of(byte)
  }
  const pieces = []
  await Effect.runPromise(overFetch(async () => new Response(body()))("", {}, (text) => pieces.push(text)))
  expect(pieces).toEqual([`"`, "", "", "李", `"`])
})

it("tell takes no JSON of a proxy for a commit", async () => {
  let posts = 0
  const client = (await begin()).connect({
    fetch: async (url, init) => init.method === "POST" && posts++ === 0 ? Response.json({ ok: true }) : fetch(url, init)
  })
  await client.tell(Tills, "x", one)
  expect(await client.ask(Tills, "x", new Sum())).toBe(1)
})

it.each([[{ ok: true }], [7], [null]])("ask does not take a proxy's %j for the answer", async (json) => {
  let posts = 0
  const client = (await begin()).connect({
    fetch: async (url, init) => init.method === "POST" && posts++ === 0 ? Response.json(json) : fetch(url, init)
  })
  expect(await client.ask(Tills, "x", one)).toBe(1)
})

it("short calls by fetch leave a silent gateway", async () => {
  let posts = 0
  const client = ActorClient.connect({
    url: ["http://127.0.0.1/a", "http://127.0.0.1/b"],
    fetch: async (url) =>
      url.includes("/a/Till") && posts++ > 0
        ? new Promise(() => {})
        : Response.json(url.endsWith("/user") ? { user: "ann" } : 1, asGateway)
  })
  onTestFinished(client.close)
  await client.ask(Tills, "x", one)
  await expect(client.ask(Tills, "x", one, { timeout: 500 })).rejects.toMatchObject({ reason: "Deadline" })
  expect([await client.ask(Tills, "x", one, { timeout: 3_000 }), posts]).toEqual([1, 2])
})

it("a listener hears the event of the call that follows it", async () => {
  const authorize = ({ action }) => action === "call" || Effect.as(Effect.sleep(100), true)
  const [client, numbers] = [(await begin({ authorize })).connect({ WebSocket }), []]
  await client.tell(Tills, "x", one)
  client.events(Tills, "x", { onEvent: (_, number) => numbers.push(number) })
  await until(() => client.tell(Tills, "x", one).then(() => numbers.length > 0))
  expect(numbers[0]).toBe(2)
})
