/** `ActorNode.layerCaller` with the variables of a running host, on real sockets and PostgreSQL. */
import { ConfigProvider, Effect, Layer, ManagedRuntime } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { ClusterNode } from "synod"
import { ActorNode, ActorStore } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect, it, onTestFinished } from "vitest"
import { binaries, start as startPostgres } from "../../../../benchmarks/suites/commit/postgres.js"
import { body, finish } from "../../workflows/office.js"
import { addresses, folder } from "./live.js"
import { add, Counter, Declared } from "./support.js"

const withVariables = (layer, variables) =>
  Layer.effectContext(
    Effect.provideService(
      Layer.build(layer),
      ConfigProvider.ConfigProvider,
      ConfigProvider.fromEnvRecord(Object.fromEntries(new Map(Object.entries(variables))), {
        preserveEmptyStrings: true
      })
    )
  )

const startHost = async (variables) => {
  const node = ActorNode.layer([Counter, ActorWorkflows.engine()], { partitions: 4, timeout: "1 minute" })
  const shipping = body(function*(id) {
    return yield* Effect.succeed(`shipped ${id}`)
  })
  const host = ManagedRuntime.make(withVariables(Layer.provideMerge(shipping, node), variables))
  onTestFinished(() => host.dispose())
  await host.runPromise(add())
  return host
}

const database = async () => {
  const server = await startPostgres()
  onTestFinished(() => server.stop())
  return `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
}

const caller = ActorNode.layerCaller([Declared, ActorWorkflows.engine()], { timeout: "1 minute" })

const script = (variables, effect = add(), layer = caller) =>
  Effect.runPromise(Effect.provide(effect, withVariables(layer, variables)))

const placement = Effect.map(
  Effect.flatMap(ActorStore.ActorStore, (store) => store.coordinate([], [])),
  ({ members, partitions }) => ({ hosts: members.filter(([key]) => !key.startsWith("#")).length, partitions })
)

/** Runs a script with all variables of the host, and one with only those that name the cluster. */
const expectCalls = async (ofCluster, ofHost) => {
  const host = await startHost({ ...ofCluster, ...ofHost })
  const before = await host.runPromise(placement)
  const work = (id) => Effect.all([add(), finish(id), placement])
  expect(await script({ ...ofCluster, ...ofHost }, work("x"))).toEqual([2, "shipped x", before])
  expect(await script(ofCluster, work("y"))).toEqual([3, "shipped y", before])
  expect(await host.runPromise(Effect.all([add(), placement]))).toEqual([4, before])
}

it("calls actors and workflows of a Raft cluster, whose member then forgets it", async () => {
  const [{ a, http }, data] = [await addresses("a", "http"), folder()]
  await expectCalls({ SYNOD_PEERS: `a=${a}` }, { SYNOD_ID: "a", SYNOD_DATA: data, SYNOD_LISTEN: a, SYNOD_HTTP: http })
  const known = () => Object.keys(JSON.parse(readFileSync(join(data, "addresses.json"), "utf8")))
  await expect.poll(() => known().filter((node) => node !== "a"), { timeout: 60_000 }).toEqual([])
})

it.skipIf(binaries() === undefined)("calls them on PostgreSQL, and creates no store there", async () => {
  const { http, listen } = await addresses("listen", "http")
  const ofCluster = {
    SYNOD_POSTGRES_URL: await database(),
    SYNOD_ADVERTISE: listen
  }
  for (const _ of ["first", "again"]) await expect(script(ofCluster)).rejects.toThrow(/no store.*Start a host first/)
  await expectCalls(ofCluster, { SYNOD_ID: "a", SYNOD_LISTEN: listen, SYNOD_HTTP: http, SYNOD_CREATE: "true" })
  await expect(script({ ...ofCluster, SYNOD_CLUSTER: "other" })).rejects.toThrow(/SYNOD_CLUSTER=synod/)

  const onClusterNode = Layer.provide(caller, ClusterNode.layer({ listen: "127.0.0.1:0" }))
  expect(await script({ SYNOD_POSTGRES_URL: ofCluster.SYNOD_POSTGRES_URL }, add(), onClusterNode)).toBe(5)
})

it.skipIf(binaries() === undefined)("calls them through PostgreSQL if the hosts have no ports", async () => {
  const ofCluster = { SYNOD_POSTGRES_URL: await database(), SYNOD_NETWORK: "postgres", SYNOD_SECRET: "s".repeat(32) }
  await expectCalls(ofCluster, { SYNOD_ID: "a" })
})

it("refuses a single node, the name of a member and the options of a host", async () => {
  const data = folder()
  await expect(script({ SYNOD_DATA: data })).rejects.toThrow(/single node.*Set SYNOD_POSTGRES_URL or SYNOD_PEERS/)
  expect(readdirSync(data)).toEqual([])

  const peers = await addresses("a")
  const refusalOf = (options) => expect(script({}, add(), ActorNode.layerCaller([Declared], options))).rejects
  await refusalOf({ peers, id: "a" }).toThrow(/a is a member/)
  await refusalOf({ peers, http: "127.0.0.1:0" }).toThrow(/the option http has no effect/)
  expect(() => ActorNode.layerCaller([Declared], { timeuot: 1 })).toThrow(RangeError)
})
