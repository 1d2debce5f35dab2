/** The hooks under React's strict mode, against a real gateway. */
import { Effect, Layer, ManagedRuntime, Schema } from "effect"
import { createServer } from "node:http"
import { createElement, StrictMode } from "react"
import { flushSync } from "react-dom"
import { createRoot } from "react-dom/client"
import { renderToString } from "react-dom/server"
import { ActorStore, DurableActor, DurableActors } from "synod"
import * as ActorClient from "synod/gateway/ActorClient"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { usePresence, useView } from "synod/react"
import { expect, it, onTestFinished, vi } from "vitest"
import { WebSocket } from "ws"
import { listening } from "./listening.js"
import { Add, rules, Sum, TillLive } from "./pages.js"
import { brief } from "./rooms.js"

const presence = Schema.Struct({ at: Schema.String })
const Rooms = DurableActor.expose(TillLive, { messages: [Add], views: [Sum], presence })
const until = (test) => vi.waitUntil(test, { timeout: 20_000, interval: 2 })

/** The components draw nothing, so React needs only this much of a browser. */
const page = { nodeType: 1, tagName: "DIV", addEventListener: () => {}, ownerDocument: null }
vi.stubGlobal("window", { HTMLIFrameElement: Map })

const begin = async () => {
  const [server, clients, actions] = [createServer(), [], []]
  const banned = new Set()
  const authorize = ({ action, user }) => actions.push(`${user.id} ${action}`) > 0 && !banned.has(user.id)
  const gateway = Effect.map(ActorGateway.make([Rooms], { ...rules, authorize }), (app) => listening(server, app))
  const node = Layer.provide(DurableActors.layer([TillLive]), ActorStore.layerMemory)
  const runtime = ManagedRuntime.make(Layer.provideMerge(Layer.unwrap(gateway), node))
  await runtime.runPromise(Effect.void)
  const url = `http://127.0.0.1:${server.address().port}/actors`
  const connect = (token) => clients[clients.push(ActorClient.connect({ url, token, WebSocket })) - 1]
  const root = createRoot({ ...page })
  onTestFinished(async () => {
    root.unmount()
    await Promise.all(clients.map((client) => client.close()))
    await runtime.dispose()
  })
  const bob = connect("bob")
  /** Returns the lists that Bob sees at a room. */
  const lookAt = (id) => {
    const lists = []
    bob.presence(Rooms, id).subscribe(({ entries }) => lists.push(String(brief(entries))))
    return lists
  }
  const render = (...children) => flushSync(() => root.render(createElement(StrictMode, null, ...children)))
  const ban = (user) => (banned.add(user), runtime.runPromise(ActorGateway.recheck(Rooms, "a")))
  return { actions, ban, bob, client: connect("ann"), lookAt, render }
}

const View = ({ client, id, renders }) => {
  renders.push({ id, ...useView(client, Rooms, id, new Sum()) })
  return null
}

const List = ({ at, client, id, renders = [] }) => {
  renders.push(usePresence(client, Rooms, id, at === undefined ? undefined : { at }))
  return null
}

it("useView watches once for equal requests, and never shows the view of the former room", async () => {
  const { actions, bob, client, render } = await begin()
  await bob.tell(Rooms, "a", new Add({ by: 1 }))
  await bob.tell(Rooms, "b", new Add({ by: 2 }))
  const [renders, totals] = [[], { a: 1, b: 2 }]
  for (const id of ["a", "a", "b", "a"]) {
    render(createElement(View, { client, id, renders }))
    await until(() => renders.at(-1).view === totals[id])
  }
  expect(renders.filter(({ id, view }) => view !== undefined && view !== totals[id])).toEqual([])
  expect(actions.filter((action) => action === "ann watch")).toHaveLength(3)
})

it("usePresence lists a page once, through changes of its value and its room, until it unmounts", async () => {
  const { actions, client, lookAt, render } = await begin()
  const lists = { a: lookAt("a"), b: lookAt("b") }
  for (const [id, at] of [["a", "bench"], ["a", "bench"], ["a", "desk"], ["b", "desk"]]) {
    render(createElement(List, { at, client, id }))
    await until(() => lists[id].at(-1) === `ann ${at}`)
  }
  render()
  await until(() => lists.a.at(-1) === "" && lists.b.at(-1) === "")
  expect(lists).toEqual({ a: ["ann bench", "ann desk", ""], b: ["ann desk", ""] })
  expect(actions.filter((action) => action === "ann presence")).toHaveLength(2)
})

it("a component without a value only watches, also after one with a value has unmounted", async () => {
  const { bob, client, lookAt, render } = await begin()
  const [lists, renders] = [lookAt("a"), []]
  const watcher = createElement(List, { client, id: "a", renders })
  render(watcher, createElement(List, { at: "bench", client, id: "a" }))
  await until(() => lists.at(-1) === "ann bench")
  render(watcher, null)
  await until(() => lists.at(-1) === "")
  bob.presence(Rooms, "a").set({ at: "desk" })
  await until(() => String(brief(renders.at(-1).entries)) === "bob desk")
})

it("a wrong value is an error of the list, until the next right one", async () => {
  const { client, render } = await begin()
  const renders = []
  render(createElement(List, { at: 1, client, id: "a", renders }))
  await until(() => renders.at(-1).error?.reason === "Invalid")
  render(createElement(List, { at: "bench", client, id: "a", renders }))
  await until(() => renders.at(-1).entries.length === 1)
  expect(renders.at(-1).error).toBeUndefined()
})

it("the stores of a closed client report it, whether they were open or not", async () => {
  const { client, render } = await begin()
  const [views, lists] = [[], []]
  const show = (id) =>
    render(
      createElement(View, { client, id, renders: views }),
      createElement(List, { at: "bench", client, id, renders: lists })
    )
  const haveFailed = () => [views, lists].every((all) => all.at(-1).error?.message.includes("the client is closed"))
  show("a")
  await until(() => views.at(-1).view === 0 && lists.at(-1).entries.length === 1)
  await client.close()
  await until(haveFailed)
  expect(lists.at(-1).entries).toEqual([])
  show("b")
  await until(haveFailed)
})

it("a user who loses its access keeps neither its view nor its list", async () => {
  const { ban, client, render } = await begin()
  const [views, lists] = [[], []]
  render(
    createElement(View, { client, id: "a", renders: views }),
    createElement(List, { at: "bench", client, id: "a", renders: lists })
  )
  await until(() => views.at(-1).view === 0 && lists.at(-1).entries.length === 1)
  await ban("ann")
  await until(() => [views, lists].every((renders) => renders.at(-1).error?.reason === "Forbidden"))
  expect([views.at(-1).view, lists.at(-1).entries]).toEqual([undefined, []])
})

it("a server renders empty snapshots, draws no random value, and opens no connection", async () => {
  const token = vi.fn(() => new Promise(() => {}))
  const [client, renders] = [ActorClient.connect({ url: "http://127.0.0.1/actors", token, WebSocket }), []]
  const random = vi.spyOn(crypto, "getRandomValues")
  onTestFinished(() => random.mockRestore())
  renderToString(createElement(View, { client, id: "a", renders }))
  renderToString(createElement(List, { at: "bench", client, id: "a", renders }))
  expect(random).not.toHaveBeenCalled()
  expect([renders, client.status.getSnapshot()]).toEqual([[{ id: "a" }, { entries: [] }], "Idle"])
  await client.close()
  expect(token).not.toHaveBeenCalled()
})
