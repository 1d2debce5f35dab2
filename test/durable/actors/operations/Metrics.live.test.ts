import { Effect } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ActorAdmin, ActorNode } from "synod/durable"
import { describe, expect, it, onTestFinished } from "vitest"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { ask } from "../bank.js"
import { Account, clientOf, Deposit, tokens } from "./served.js"

const expectMetrics = (options, ...samples) =>
  Effect.gen(function*() {
    yield* ask(Account, "ann", new Deposit({ amount: 1 }))
    const send = clientOf((yield* ActorAdmin.serve({ http: "127.0.0.1:0", tokens })).url)
    yield* Effect.promise(async () => {
      for (const sample of [/store_bytes\S+"actors"} [1-9]/, /^synod_network_connections/m, ...samples]) {
        await expect.poll(async () => (await send("/metrics")).body, { timeout: 20_000 }).toMatch(sample)
      }
    })
  }).pipe(Effect.scoped, Effect.provide(ActorNode.layer([Account], options)), Effect.runPromise)

describe("the metrics of a node have the tables", () => {
  it("and the leader of a store on disk", async () => {
    const data = mkdtempSync(join(tmpdir(), "synod-metrics-"))
    onTestFinished(() => rmSync(data, { recursive: true }))
    await expectMetrics({ data }, /^synod_has_leader 1/m)
  })

  it.skipIf(binaries() === undefined)("of PostgreSQL, with their files", async () => {
    const server = await start()
    onTestFinished(() => server.stop())
    const postgresUrl = `postgres://synod@127.0.0.1:${server.port}/postgres`
    await expectMetrics({ postgresUrl, listen: "127.0.0.1:0" }, /store_bytes\S+"jobs"} [1-9]/)
  })
})
