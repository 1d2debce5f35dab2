/** A released host knows nothing of hosts that stand by. */
import { Effect } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { expect } from "vitest"
import { addAll, ownersOf, typesOf, wide } from "../deploys/standby.js"
import { story } from "../durable-actors/stage.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/standby", import.meta.url))
mkdirSync(folder, { recursive: true })
const released = await import(/* @vite-ignore */ unpackDurable("2c06835", folder))

const { Loyalty } = typesOf()

story("a host of a released version keeps its actors, and gets them back", function*({ host, launch, store }) {
  const old = typesOf(released)
  const layer = released.DurableActors.layer([old.Loyalty, old.Cart])
  const server = yield* launch("server", layer)
  yield* addAll(server, old.Cart)
  const script = yield* host("script", [Loyalty])
  expect(yield* Effect.delay(ownersOf(store), 5_000)).toEqual(["server"])
  yield* server.stop
  yield* addAll(script, Loyalty)
  expect(yield* addAll(yield* launch(server, layer), old.Cart)).toEqual([2])
  expect(yield* Effect.delay(ownersOf(store), 1_000)).toEqual(["server"])
}, wide)
