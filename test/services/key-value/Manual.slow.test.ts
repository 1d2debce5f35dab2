/** The loops of docs/services/key-value.md, as the page prints them. People copy them, so they must survive faults. */
import { Effect, Fiber, Layer, Option } from "effect"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { ClusterNode, KeyValue } from "synod"
import { TestCluster } from "synod/testing"
import { expect } from "vitest"
import { repository } from "../../repository.js"
import { it } from "../../simulated.js"

const blocks = readFileSync(`${repository}docs/services/key-value.md`, "utf8").split("```ts\n")
const folder = fileURLToPath(new URL("../../../build/guide/key-value/", import.meta.url))

const printed = async (name: string): Promise<Effect.Effect<unknown, unknown, KeyValue.KeyValue>> => {
  mkdirSync(folder, { recursive: true })
  writeFileSync(`${folder}${name}.ts`, blocks.find((block) => block.includes(`const ${name} =`))!.split("```")[0]!)
  return (await import(/* @vite-ignore */ `${folder}${name}.ts`))[name]
}
const announce = await printed("announce")
const follow = await printed("follow")

const start = TestCluster.make(Layer.provide(KeyValue.layer, ClusterNode.layer()), { nodes: ["a", "b", "c"] })
const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) => TestCluster.eventually(effect, { within: "1 minute" })
const worker = Effect.map(KeyValue.get("workers/a"), Option.getOrNull)

it.sim(
  "the worker comes back after an outage that ends its lease, and disappears when it dies",
  { seeds: 3 },
  Effect.gen(function*() {
    const cluster = yield* start
    const { a, b, c } = cluster.nodes
    const shows = (value: string | null) => soon(Effect.map(b.run(worker), (found) => expect(found).toBe(value)))
    yield* Effect.forkChild(Effect.ignore(a.run(announce)))
    yield* shows("ready")
    yield* cluster.cut(a, [b, c])
    yield* shows(null)
    yield* cluster.heal
    yield* shows("ready")
    yield* a.kill
    yield* shows(null)
  })
)

it.sim(
  "the worker keeps its key through renewals that fail while there is no majority",
  { seeds: 3 },
  Effect.gen(function*() {
    const { nodes: { a, b, c } } = yield* start
    yield* Effect.forkChild(Effect.ignore(a.run(announce)))
    yield* soon(Effect.map(b.run(worker), (found) => expect(found).toBe("ready")))
    yield* Effect.all([b.kill, c.kill])
    yield* Effect.sleep("30 seconds")
    yield* Effect.all([b.restart(), c.restart()], { concurrency: 2 })
    yield* Effect.replicateEffect(
      Effect.map(Effect.delay(soon(b.run(worker)), "1 second"), (found) => expect(found).toBe("ready")),
      30
    )
  })
)

it.sim(
  "the watcher outlasts an outage at its start",
  { seeds: 1 },
  Effect.gen(function*() {
    const cluster = yield* start
    const { a, b, c } = cluster.nodes
    yield* cluster.cut(a, [b, c])
    const watcher = yield* Effect.forkChild(a.run(follow))
    const end = yield* Effect.timeoutOption(Fiber.await(watcher), "1 minute")
    expect(end).toEqual(Option.none())
  })
)
