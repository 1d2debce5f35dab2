/** The client of each released version with the present gateway, and the reverse. */
import { Effect, Layer, ManagedRuntime, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { createServer } from "node:http"
import { fileURLToPath } from "node:url"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod/durable"
import { connect } from "synod/gateway/ActorClient"
import { make as makeGateway, recheck } from "synod/gateway/ActorGateway"
import { expect, it, onTestFinished } from "vitest"
import { WebSocket } from "ws"
import { listening } from "../gateway/listening.js"
import { unpackGateway } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released", import.meta.url))
mkdirSync(folder, { recursive: true })
const versions = {
  "0.4.0": await import(/* @vite-ignore */ unpackGateway("385f6c4", folder)),
  "0.5.0": await import(/* @vite-ignore */ unpackGateway("6224560", folder)),
  "0.6.0": await import(/* @vite-ignore */ unpackGateway("2c06835", folder)),
  "0.7.0": await import(/* @vite-ignore */ unpackGateway("95b108a", folder)),
  present: {
    ...Actor,
    ...DurableActor,
    layer: DurableActors.layer,
    layerMemory: ActorStore.layerMemory,
    connect,
    makeGateway
  }
}

const hasPresence = (version) => version === versions.present || version === versions["0.7.0"]

const declare = (version, options = {}) => {
  const { Request, expose, make, reply } = version
  const presence = hasPresence(version) && { presence: Schema.String }
  const { Int, String: Text } = Schema
  class Write extends Request("Write", { payload: { text: Text }, success: Int, failure: Text }) {}
  class Read extends Request("Read", { success: Text }) {}
  class Length extends Request("Length", { success: Int }) {}
  const messages = [Write, Read, Length]
  const live = make("Pad", { messages, state: Text, events: Int, initial: () => "" }).on((self) => ({
    Write: (all, { text }) => text === "" ? Effect.fail("empty") : reply(self.publish(text.length), all + text),
    Read: (all) => reply(all, all),
    Length: (all) => reply(all.length, all)
  }))
  const Pads = expose(live, { messages: [Write], views: [Read, Length], events: true, ...presence, ...options })
  return { Length, Pads, Read, Write, live }
}

const serve = async (version, options = {}) => {
  const [server, sockets, { Pads, live }] = [createServer(), [], declare(version, options)]
  const members = new Set(["ann", "bob"])
  server.on("connection", (socket) => sockets.push(socket))
  const gateway = version.makeGateway([Pads], {
    authenticate: ({ token }) => ({ id: token ?? "ann" }),
    authorize: ({ user }) => members.has(user.id),
    limits: { recheckAfter: "1 hour" }
  })
  const runtime = ManagedRuntime.make(
    Layer.unwrapScoped(Effect.map(gateway, (app) => listening(server, app))).pipe(
      Layer.provideMerge(version.layer([live])),
      Layer.provide(version.layerMemory)
    )
  )
  const cut = () => sockets.splice(0).forEach((socket) => socket.destroy())
  onTestFinished(() => (cut(), runtime.dispose()))
  await runtime.runPromise(Effect.void)
  const remove = (user, id) => (members.delete(user), runtime.runPromise(recheck(Pads, id)))
  return { cut, remove, url: `http://127.0.0.1:${server.address().port}/actors` }
}

const pairs = ["0.4.0", "0.5.0", "0.6.0", "0.7.0"].flatMap((released) => [[released, "present"], ["present", released]])

it.each(pairs)("a %s client uses a %s gateway", async (own, other) => {
  const [{ cut, url }, { Pads, Read, Write }] = [await serve(versions[other]), declare(versions[own])]
  for (const [id, way] of Object.entries({ socket: {}, fetch: { fetch } })) {
    const client = versions[own].connect({ url, WebSocket, timeout: "2 minutes", ...way })
    onTestFinished(client.close)
    const write = (text, options?) => client.ask(Pads, id, new Write({ text }), options)
    const [store, numbers] = [client.watch(Pads, id, new Read()), []]
    store.subscribe(() => {})
    // a gateway before 0.7.0 refuses presence, and serves all else on the same socket
    const here = client.presence?.(Pads, id)
    here?.subscribe(() => {})
    here?.set("typing")
    client.events(Pads, id, { after: 0, onEvent: (_, number) => numbers.push(number) })
    // the streams need acknowledgements, carry a large frame, and lose their socket
    const texts = ["a", "b", "c", "李".repeat(20_000), "d", "e"]
    for (const [i, text] of texts.entries()) {
      if (text === "e") cut()
      expect([await write(text, { key: `${i}` }), await write(text, { key: `${i}` })]).toEqual([i + 1, i + 1])
      await expect.poll(() => [numbers.length, store.getSnapshot().view], { timeout: 120_000 })
        .toEqual([i + 1, texts.slice(0, i + 1).join("")])
    }
    expect([numbers, await client.ask(Pads, id, new Read())]).toEqual([[1, 2, 3, 4, 5, 6], texts.join("")])
    await expect(write("")).rejects.toBe("empty")
    const burst = await Promise.all(["x", "y", "z"].map((text) => write(text)))
    expect(own === "0.4.0" ? burst.toSorted() : burst).toEqual([7, 8, 9])
    if (here === undefined) continue
    const error = { reason: "NotExposed", detail: "presence needs a gateway of Synod 0.7.0 or later" }
    await expect.poll(here.getSnapshot, { timeout: 120_000 }).toMatchObject(
      hasPresence(versions[other]) ? { entries: [{ user: "ann", value: "typing" }] } : { entries: [], error }
    )
  }
})

const soon = (read) => expect.poll(read, { timeout: 120_000 })

const open = (version, url, options = {}) => {
  const client = versions[version].connect({ url, WebSocket, timeout: "2 minutes", ...options })
  onTestFinished(client.close)
  return client
}

const listened = (store) => (store.subscribe(() => {}), store)

const apply = { Length: (length, more) => length + more }

it.each([
  ["0.7.0", true, "present", true],
  ["0.7.0", true, "present", false],
  ["present", false, "0.7.0", true]
])("apply works at a %s page (events: %s) of a %s gateway (events: %s)", async (own, events, other, servesEvents) => {
  const { cut, url } = await serve(versions[other], { apply, events: servesEvents })
  for (const [id, way] of Object.entries({ socket: {}, fetch: { fetch } })) {
    const applied = []
    const noting = { Length: (length, more) => (applied.push(more), length + more) }
    const { Length, Pads, Write } = declare(versions[own], { apply: noting, events })
    const client = open(own, url, way)
    const write = (text) => client.ask(Pads, id, new Write({ text }))
    await write("a")
    const store = listened(client.watch(Pads, id, new Length()))
    await soon(store.getSnapshot).toEqual({ view: 1 })
    await write("bb")
    await soon(store.getSnapshot).toEqual({ view: 3 })
    expect(applied).toEqual([2])
    if (servesEvents) cut()
    else {
      const refusal = new Promise((end) => client.events(Pads, id, { after: 0, onEvent: end, onError: end }))
      expect(await refusal).toMatchObject({ reason: "NotExposed" })
    }
    await write("ccc")
    await soon(store.getSnapshot).toEqual({ view: 6 })
  }
})

it("a recheck ends the view, the events and the presence of a 0.7.0 client", async () => {
  const { remove, url } = await serve(versions.present, { apply })
  const { Length, Pads, Write } = declare(versions["0.7.0"], { apply })
  const [ann, bob] = ["ann", "bob"].map((token) => {
    const [client, events] = [open("0.7.0", url, { token }), []]
    const note = (one) => events.push(one.reason ?? one)
    client.events(Pads, "x", { after: 0, onEvent: note, onError: note })
    const [store, here] = [client.watch(Pads, "x", new Length()), client.presence(Pads, "x")].map(listened)
    here.set("here")
    const sees = () => {
      const [{ error, view }, list] = [store.getSnapshot(), here.getSnapshot()]
      return [view, error?.reason, events, list.error?.reason ?? list.entries.length]
    }
    return { client, sees }
  })
  await ann.client.ask(Pads, "x", new Write({ text: "a" }))
  for (const { sees } of [ann, bob]) await soon(sees).toEqual([1, undefined, [1], 2])
  await remove("bob", "x")
  const ended = [1, "Forbidden", [1, "Forbidden"], "Forbidden"]
  await soon(bob.sees).toEqual(ended)
  await ann.client.ask(Pads, "x", new Write({ text: "bb" }))
  await soon(ann.sees).toEqual([3, undefined, [1, 2], 1])
  expect(bob.sees()).toEqual(ended)
})

it("a present store of presence leaves a 0.7.0 gateway, keeps watching, and returns", async () => {
  const { url } = await serve(versions["0.7.0"])
  const [{ Pads }, old] = [declare(versions.present), declare(versions["0.7.0"])]
  const [ann, bob] = [open("present", url).presence(Pads, "x"), open("0.7.0", url).presence(old.Pads, "x")]
  const valuesOf = (store) => store.getSnapshot().entries.map(({ value }) => value).toSorted()
  const bothSee = (...values) => soon(() => [ann, bob].map(valuesOf)).toEqual([values, values])
  listened(bob).set("gate")
  const [leave, release] = [ann.subscribe(() => {}), ann.hold("desk")]
  await bothSee("desk", "gate")
  release()
  bob.set("hall")
  await bothSee("hall")
  ann.set("sofa")
  await bothSee("hall", "sofa")
  leave()
  await soon(() => valuesOf(bob)).toEqual(["hall"])
  listened(ann)
  await bothSee("hall", "sofa")
})
