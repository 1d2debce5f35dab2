/** Nodes on TCP that share a store, as on PostgreSQL, and know no address of each other. */
import { Effect, Layer, Logger, ManagedRuntime } from "effect"
import { createServer } from "node:net"
import { ActorStore, DurableActors, Network, NodeId } from "synod"
import { hostsIn } from "synod/durable/actors/internal/hosts/notes"
import { makeMemory } from "synod/durable/actors/internal/stores/memory"
import * as Codec from "synod/network/Codec"
import { publishedOf } from "synod/network/internal/tcp/directory"
import { expect, it, onTestFinished } from "vitest"
import { call, keysOf, notes, puppet, range, together } from "./stage.js"

const Cell = puppet("Cell")
const soon = (read) => expect.poll(read, { timeout: 20_000, interval: 20 })
const callAll = (node) =>
  node.runPromise(together(range(20), (id) => call(Cell, `${id}`, "note it", { timeout: 20_000 })))
const health = (node) => node.runPromise(DurableActors.health)
const ready = async (node) => (await soon(() => health(node)).toMatchObject({ isReady: true }), node)

const fleet = async () => {
  const store = await Effect.runPromise(makeMemory({ node: NodeId.make("store"), network: {}, partitions: 16 }))
  const start = (node, options = {}, layer = DurableActors.layer) => {
    const listen = { host: "127.0.0.1", port: 0 }
    const runtime = ManagedRuntime.make(
      layer([Cell], { lostAfter: 500 }).pipe(
        Layer.provide(
          Layer.effect(ActorStore.ActorStore, Effect.map(Network.Network, (network) => ({ ...store, node, network })))
        ),
        Layer.provideMerge(
          Network.layerTcp({
            cluster: "c",
            secret: "s-0123456789abcdef",
            node,
            listen,
            peers: {},
            meetsStrangers: true,
            ...options
          })
        ),
        Layer.provide(Logger.layer([]))
      )
    )
    onTestFinished(() => runtime.dispose())
    return runtime
  }
  return { start, store, view: () => Effect.runPromise(store.coordinate([], [])) }
}

const knownTo = async (node, names) => {
  const { endpoint } = (await node.runPromise(DurableActors.DurableActors)).env.driver
  return names.filter((name) => endpoint.hasAddress(name) || endpoint.peer(name) !== undefined)
}

it("hosts and callers find each other through deploys with new names, which leave nothing behind", async () => {
  const { start, store } = await fleet()
  const names = range(8).map((n) => `pod ${n}/ü`)
  const web = start("web", {}, DurableActors.layerCaller)
  let last
  for (const name of names) {
    const next = await ready(start(name))
    await Promise.all([callAll(web), callAll(next), last?.dispose()])
    last = next
  }
  expect(await web.runPromise(notes(Cell, "0"))).toHaveLength(2 * names.length)
  await soon(() => knownTo(web, names)).toEqual(names.slice(-1))
  await web.dispose()
  await soon(() => knownTo(last, ["web", ...names])).toEqual(names.slice(-1))
  await last.dispose()
  expect(await Effect.runPromise(keysOf(store, "members"))).toEqual(["#format"])
})

it("a peer of another channel is not forgotten", async () => {
  const { start } = await fleet()
  const [a, b, c] = await Promise.all(["a", "b", "c"].map((name) => ready(start(name))))
  await soon(() => knownTo(a, ["b", "c"])).toEqual(["b", "c"])
  const joining = { node: "b", channel: "raft", codec: Codec.bytes, receive: () => {} }
  await b.runPromise(
    Effect.scoped(
      Effect.flatMap(
        Network.Network,
        (network) =>
          Effect.flatMap(
            network.join(joining),
            ({ reachable }) => Effect.promise(() => soon(() => reachable("a")).toBe(true))
          )
      )
    )
  )
  await b.dispose()
  await c.dispose()
  await soon(() => knownTo(a, ["b", "c"])).toEqual(["b"])
})

it.each([
  [{ secret: "another-0123456789abcdef" }, /no connection to a at 127.0.0.1 port \d+.*secret/],
  [{ meetsStrangers: false }, /meetsStrangers/]
])("a host with %j takes no actors, and says why", async (options, advice) => {
  const { start, view } = await fleet()
  const a = await ready(start("a"))
  await callAll(a)
  const { partitions } = await view()
  const b = start("b", options)
  await health(b)
  await soon(() => health(a)).toMatchObject({ isReady: true, problems: [expect.stringMatching(/no connection to b/)] })
  await callAll(a)
  expect(await health(b)).toMatchObject({ isReady: false, problems: [expect.stringMatching(advice)] })
  expect((await view()).partitions).toEqual(partitions)
})

it("a host publishes the address that it is given, and a silent address does not hide the next one", async () => {
  const { start, view } = await fleet()
  const silent = createServer((socket) => socket.on("error", () => {}).resume())
  await new Promise((resolve) => silent.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void silent.close())
  const address = { host: "127.0.0.1", port: silent.address().port }
  const first = await ready(start("a", { peers: { a: address } }))
  expect(hostsIn(await view())).toMatchObject([{ address }])
  const web = start("web", {}, DurableActors.layerCaller)
  await soon(() => knownTo(web, ["a"])).toEqual(["a"])
  await first.dispose()
  await ready(start("a"))
  await callAll(web)
})

it("a listener on all interfaces publishes one that other machines can use", () => {
  const entry = (address, internal = false) => ({ address, internal, family: address.includes(":") ? "IPv6" : "IPv4" })
  const published = (host, ...addresses) =>
    publishedOf({ host, port: 1 }, () => ({ lo: [entry("127.0.0.1", true)], eth0: addresses.map((one) => entry(one)) }))
      .host
  expect(published("0.0.0.0", "2001:db8::1", "169.254.0.1", "192.0.2.1")).toBe("192.0.2.1")
  expect(published("::", "fe80::1", "2001:db8::1")).toBe("2001:db8::1")
  expect(published("0.0.0.0", "2001:db8::1")).toBe("127.0.0.1")
  expect(published("pod.example", "192.0.2.1")).toBe("pod.example")
})
