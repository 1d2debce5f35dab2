/** A restore or a first start that ends early leaves no store that a node serves unnoticed. */
import { Effect, Layer, ManagedRuntime, Stream } from "effect"
import { join } from "node:path"
import { ClusterNode } from "synod/cluster"
import { ActorNode, ActorStore } from "synod/durable"
import { importInto } from "synod/durable/actors/internal/stores/archive/import"
import { ActorStoreError } from "synod/durable/actors/internal/stores/types"
import { expect, it, onTestFinished } from "vitest"
import { addresses, folder } from "./live.js"
import { add, Counter } from "./support.js"
import { backUp, withStore, withVariables } from "./written.js"

const forbidden = { SYNOD_CREATE: "false" }
const unused = "that no host has served and no restore has filled"
const actors = (options: ActorNode.Options = {}) =>
  ActorNode.layer([Counter], { partitions: 1, timeout: "1 minute", ...options })

it("law: an import that is cut at any call leaves a store that is unused or unfinished", async () => {
  const archive = Stream.succeed(await backUp(folder()))
  const seen = new Set<string>()
  for (let calls = 0; !seen.has("complete"); calls++) {
    const cutImport = Effect.gen(function*() {
      const store = yield* ActorStore.ActorStore
      let left = calls
      const coordinate: typeof store.coordinate = (...all) =>
        Effect.suspend(() => left-- > 0 ? store.coordinate(...all) : Effect.die(new ActorStoreError({ detail: "cut" })))
      if ((yield* Effect.exit(importInto({ ...store, coordinate }, archive)))._tag === "Success") {
        return "complete"
      }
      const { epoch, owner } = (yield* store.coordinate([], [])).partitions[0]!
      yield* importInto(store, archive)
      return epoch === 0 ? "unused" : owner.includes("import") ? "unfinished" : "as if served"
    })
    seen.add(await Effect.runPromise(Effect.provide(cutImport, ActorStore.layerMemoryWith({ partitions: 1 }))))
  }
  expect([...seen]).toEqual(["unused", "unfinished", "complete"])
})

it.each([
  ["an ActorNode", () => actors()],
  ["a ClusterNode", () => Layer.provide(actors(), ClusterNode.layer())]
])("an unused store can be forbidden at %s", async (_, layer) => {
  const variables = { SYNOD_DATA: folder() }
  await withStore(variables)
  const count = async (more = {}) => {
    const { result, warnings } = await withVariables({ ...variables, ...more }, Effect.provide(add(), layer()))
    return { result, warnings: warnings.filter((text) => text.startsWith("synod: ")) }
  }
  for (let i = 0; i < 2; i++) expect((await count(forbidden)).result).toContain(`${unused}, and SYNOD_CREATE is false`)
  expect(await count()).toEqual({ result: 1, warnings: [] })
  expect(await count(forbidden)).toEqual({ result: 2, warnings: [] })
}, 60_000)

it("members that forbid a new store do not serve an unused one, until another member has", async () => {
  const [peers, root] = [await addresses("a", "b"), folder()]
  const options = (id: string) => ({ id, peers, data: join(root, id) })
  for (const id of ["a", "b"]) await withStore({}, options(id))
  const start = async (id: string, create: boolean) => {
    const node = ManagedRuntime.make(actors({ ...options(id), create }))
    onTestFinished(() => node.dispose())
    await node.runPromise(Effect.void)
    return node
  }
  const [a, b] = await Promise.all([start("a", false), start("b", false)])
  const look = Effect.flatMap(ActorStore.ActorStore, (store) =>
    store.coordinate([], []).pipe(
      Effect.as("the store is open"),
      Effect.catch((error) => error.message.includes(unused) ? Effect.succeed(error.message) : Effect.fail(error))
    ))
  expect(await b.runPromise(Effect.eventually(Effect.delay(look, 50)))).toContain("the option create is false")
  await a.dispose()
  await start("a", true)
  expect(await b.runPromise(add())).toBe(1)
}, 90_000)
