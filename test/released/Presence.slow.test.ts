/** Present gateways have presence while a host of 0.6.0 owns the actor. */
import { Effect, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/durable"
import { expect } from "vitest"
import { story } from "../durable-actors/stage.js"
import { begin } from "../gateway/pages.js"
import { visitor } from "../gateway/rooms.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/presence", import.meta.url))
mkdirSync(folder, { recursive: true })
const released = await import(/* @vite-ignore */ unpackDurable("2c06835", folder))

const programOf = ({ Actor, DurableActor, DurableActors }) => {
  class Add extends Actor.Request("Add", { success: Schema.Int }) {}
  const live = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
    .on({ Add: (count) => Actor.reply(count + 1, count + 1) })
  return { Add, live, layer: DurableActors.layer([live]) }
}

story("an owner of 0.6.0 serves calls, and leaves each gateway with its own clients", function*(stage) {
  const [{ Add, layer, live }, old] = [programOf(present), programOf(released)]
  const exposed = present.DurableActor.expose(live, { messages: [Add], presence: Schema.Struct({ at: Schema.String }) })
  const { host, page } = yield* begin({ ...stage, host: (name) => stage.start(name, old.layer) }, { exposed, live })
  const ann = yield* visitor(yield* page({ token: "ann", url: "g1" }), "a", exposed)
  yield* visitor(yield* page({ token: "bob", url: "g1" }), "b", exposed)
  yield* visitor(yield* page({ token: "cat", url: "g2" }), "c", exposed)
  const after = function*(millis) {
    yield* Effect.sleep(millis)
    return [ann.sees(), ann.roll().error?.reason, yield* ann.client.ask(exposed, "x", new Add())]
  }
  expect(yield* after(40_000)).toEqual([["ann a", "bob b"], "Unsupported", 1])

  yield* host.stop
  const upgraded = yield* stage.start("b", layer)
  expect(yield* after(20_000)).toEqual([["ann a", "bob b", "cat c"], undefined, 2])

  yield* upgraded.stop
  yield* stage.start("c", old.layer)
  expect(yield* after(10_000)).toEqual([["ann a", "bob b"], "Unsupported", 3])
})
