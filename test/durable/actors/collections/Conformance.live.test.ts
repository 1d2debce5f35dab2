import { afterAll, beforeAll, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Network, Raft, Storage } from "synod"
import * as DiskActorStore from "synod/durable/DiskActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { binaries, type Server, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { conformance } from "./conformance.js"

const live = (name, law) => it.live(name, () => law)

describe("collections and queries on disk", () => {
  const folder = Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-collections-"))),
    (directory) => Effect.sync(() => rmSync(directory, { recursive: true, force: true }))
  )
  const storeIn = (directory) =>
    DiskActorStore.layerWith({ partitions: 4 }).pipe(
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
      Layer.provide([Storage.layerFile({ directory }), Network.layerMemory()])
    )
  conformance(live, Effect.map(folder, storeIn))
})

describe.skipIf(binaries() === undefined)("collections and queries in PostgreSQL", () => {
  let server: Server
  let schemas = 0
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  const open = Effect.sync(() =>
    PostgresActorStore.layerConnect(
      { ...server, database: "postgres" },
      { node: "a", schema: `s${schemas++}`, partitions: 4, timeout: "1 minute" }
    ).pipe(Layer.provide(Network.layerMemory()))
  )
  conformance(live, open)
})
