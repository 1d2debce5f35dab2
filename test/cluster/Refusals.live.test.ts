/** A node that does not start says which service refuses, where its data are, and what to do. */
import { Effect, type Layer, Schema } from "effect"
import { ActorNode, ClusterNode, ReplicatedStateMachine, Storage } from "synod/cluster"
import { DurableActors } from "synod/durable"
import { describe, expect, it } from "vitest"
import { addresses, folder } from "../durable/actors/actor-node/live.js"
import { Counter } from "../durable/actors/actor-node/support.js"
import { withVariables } from "../durable/actors/actor-node/written.js"
import { once, patient, start } from "./live.js"
import { count, on, Total } from "./support.js"

const refusalOf = <A, E extends Error>(layer: Layer.Layer<A, E>) =>
  Effect.runPromise(Effect.flip(Effect.provide(Effect.void, layer)))

class Edited extends ReplicatedStateMachine.Tag<Edited>()("Total", {
  command: Schema.String,
  result: Schema.Void,
  state: Schema.String,
  initial: "",
  apply: (_, text) => [text, undefined]
}) {}

it("a refusal keeps its tag, and names the service, the folder and the remedy for development", async () => {
  const data = folder()
  await once(on(Total.layer, { ...patient, data }), count())
  const sentence = `The service "Total" cannot start on the folder ${data}.`
  expect(await refusalOf(on(Edited.layer, { data }))).toMatchObject({
    _tag: "RecoveryFailed",
    message: expect.stringContaining(`${sentence} In development, delete the folder`)
  })
  expect((await refusalOf(on(Edited.layer, { data, create: false }))).message.split("\n").at(-1)).toBe(sentence)
  expect((await refusalOf(on(Total.layer, { data, id: "b" }))).message).toContain("In development, delete the folder")
})

describe("a second node in one process is told so", () => {
  const cases: Record<string, () => Promise<Layer.Layer<never, Error>>> = {
    "on its folder": async () => on(Total.layer, { data: folder() }),
    "on the folder of its actors": async () => ActorNode.layer([Counter], { data: folder(), partitions: 1 }),
    "on the port for members": async () => on(Total.layer, { data: folder(), id: "a", peers: await addresses("a") }),
    "on the port for operators": async () =>
      ClusterNode.layer({ storage: Storage.layerMemory, http: (await addresses("a"))["a"] })
  }
  it.each(Object.keys(cases))("%s", async (name) => {
    const layer = await cases[name]!()
    const first = start(layer)
    await first.runPromise(Effect.void)
    const { message } = await refusalOf(layer)
    expect(message).toMatch(/second node in one process.*hot reload/)
    expect(message).not.toContain("delete the folder")
    await first.dispose()
    await once(layer, Effect.void)
  })
})

it("SYNOD_LOST_AFTER reaches both kinds of node", async () => {
  const ofNode = Effect.provide(
    Effect.map(ClusterNode.ClusterNode, (node) => node.lostAfter),
    ClusterNode.layer({ data: folder() })
  )
  const ofActors = Effect.provide(
    Effect.map(DurableActors.DurableActors, ({ env }) => env.settings.lostAfter),
    ActorNode.layer([Counter], { data: folder(), partitions: 1 })
  )
  expect((await withVariables({ SYNOD_LOST_AFTER: "7 Seconds" }, Effect.zip(ofNode, ofActors))).result).toEqual([
    7_000,
    7_000
  ])
})
