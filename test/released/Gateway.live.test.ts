/** The client of each released version with the present gateway, and the reverse. */
import { Effect, Layer, ManagedRuntime, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { createServer } from "node:http"
import { fileURLToPath } from "node:url"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod/durable"
import { connect } from "synod/gateway/ActorClient"
import { make as makeGateway } from "synod/gateway/ActorGateway"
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

const declare = (version) => {
  const { Request, expose, make, reply } = version
  const presence = hasPresence(version) && { presence: Schema.String }
  const { Int, String: Text } = Schema
  class Write extends Request("Write", { payload: { text: Text }, success: Int, failure: Text }) {}
  class Read extends Request("Read", { success: Text }) {}
  const live = make("Pad", { messages: [Write, Read], state: Text, events: Int, initial: () => "" }).on((self) => ({
    Write: (all, { text }) => text === "" ? Effect.fail("empty") : reply(self.publish(text.length), all + text),
    Read: (all) => reply(all, all)
  }))
  return { Read, Write, live, Pads: expose(live, { messages: [Write], views: [Read], events: true, ...presence }) }
}

const serve = async (version) => {
  const [server, sockets, { Pads, live }] = [createServer(), [], declare(version)]
  server.on("connection", (socket) => sockets.push(socket))
  const gateway = version.makeGateway([Pads], { authenticate: () => ({ id: "ann" }), authorize: () => true })
  const runtime = ManagedRuntime.make(
    Layer.unwrapScoped(Effect.map(gateway, (app) => listening(server, app))).pipe(
      Layer.provide(version.layer([live])),
      Layer.provide(version.layerMemory)
    )
  )
  const cut = () => sockets.splice(0).forEach((socket) => socket.destroy())
  onTestFinished(() => (cut(), runtime.dispose()))
  await runtime.runPromise(Effect.void)
  return { cut, url: `http://127.0.0.1:${server.address().port}/actors` }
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
