/** The deploy check takes the layers and the settings of a host, on each store, and runs nothing of the new release. */
import { Effect, Layer, ManagedRuntime } from "effect"
import { Activity } from "effect/workflow"
import { readdirSync } from "node:fs"
import { ActorNode } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect, it, onTestFinished } from "vitest"
import { binaries, start as startPostgres } from "../../../benchmarks/suites/commit/postgres.js"
import { addresses, folder } from "../actors/actor-node/live.js"
import { body, start } from "./office.js"

/** Its activity never ends, so each host that gets the execution begins it again. */
const appOf = (settings, name, log) =>
  Layer.provideMerge(
    body(function*() {
      return yield* Activity.make({ name, execute: Effect.andThen(Effect.sync(() => log.push(name)), Effect.never) })
    }),
    ActorNode.layer([ActorWorkflows.engine()], { partitions: 1, handoverTimeout: 100, ...settings })
  )

const open = async (settings) => {
  const log = []
  const host = ManagedRuntime.make(appOf(settings, "pay", log))
  onTestFinished(() => host.dispose())
  await host.runPromise(start())
  await expect.poll(() => log, { timeout: 60_000 }).toContain("pay")
  return host
}

const check = (settings, name = "pay", log = []) =>
  Effect.runPromise(ActorWorkflows.checkRelease(appOf(settings, name, log)))

const expectVerdicts = async (settings) => {
  const log = []
  expect((await check(settings, "pay", log)).message).toMatch("Safe: 1 open")
  expect((await check(settings, "renamed", log)).message).toMatch("Unsafe: 1 open")
  expect(log).toEqual([])
}

it("it reads the folder of a stopped node, and creates no store in another", async () => {
  const [data, empty] = [folder(), folder()]
  await (await open({ data })).dispose()
  await expectVerdicts({ data })
  await expect(check({ data: empty })).rejects.toThrow("no store")
  expect(readdirSync(empty)).toEqual([])
})

it("it runs beside the member of Raft whose settings it has", async () => {
  const { a, http } = await addresses("a", "http")
  const settings = { id: "a", peers: { a }, http, data: folder() }
  await open(settings)
  await expectVerdicts(settings)
})

it.skipIf(binaries() === undefined)("it runs beside a host on PostgreSQL, and refuses a mistyped schema", async () => {
  const server = await startPostgres()
  onTestFinished(() => server.stop())
  const postgresUrl = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
  const settings = { id: "a", postgresUrl, ...await addresses("listen", "http") }
  await open(settings)
  await expectVerdicts(settings)
  await expect(check({ ...settings, postgresSchema: "synot" })).rejects.toThrow("no store")
})
