/** Present gateways check access again while a released host owns the actors. */
import { Effect, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/durable"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { expect } from "vitest"
import { story } from "../durable-actors/stage.js"
import { begin, collect } from "../gateway/pages.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/rechecks", import.meta.url))
mkdirSync(folder, { recursive: true })
const versions = {
  "0.6.0": await import(/* @vite-ignore */ unpackDurable("2c06835", folder)),
  "0.7.0": await import(/* @vite-ignore */ unpackDurable("95b108a", folder))
}

const programOf = ({ Actor, DurableActor, DurableActors }) => {
  class Read extends Actor.Request("Read", { success: Schema.Int }) {}
  const live = DurableActor.make("Counter", { messages: [Read], state: Schema.Int, initial: () => 0 })
    .on({ Read: (count) => Actor.reply(count, count) })
  return { Read, live, layer: DurableActors.layer([live]) }
}

for (const [version, released] of Object.entries(versions)) {
  story(`an owner of ${version} leaves a recheck to recheckAfter, and its successor passes it on`, function*(stage) {
    const [{ Read, layer, live }, old] = [programOf(present), programOf(released)]
    const exposed = present.DurableActor.expose(live, { views: [Read] })
    const members = new Set(["ann", "bob"])
    const options = { exposed, live, authorize: ({ user }) => members.has(user.id) }
    const { g1, host, page } = yield* begin({ ...stage, host: (name) => stage.start(name, old.layer) }, options)
    const ann = yield* collect((yield* page({ token: "ann" })).watch(exposed, "x", new Read()))
    const bob = yield* collect((yield* page({ token: "bob" })).watch(exposed, "x", new Read()))
    const remove = function*(user, millis) {
      members.delete(user)
      yield* g1.node.run(ActorGateway.recheck(exposed, "x"))
      yield* Effect.sleep(millis)
    }
    yield* remove("bob", 62_000)
    expect([ann, bob]).toMatchObject([[0], [0, { reason: "Forbidden" }]])
    expect(stage.logged(/cannot be read/)).toHaveLength(1)

    yield* host.stop
    yield* stage.start("b", layer)
    yield* Effect.sleep(5_000)
    yield* remove("ann", 2_000)
    expect(ann).toMatchObject([0, { reason: "Forbidden" }])
  })
}
