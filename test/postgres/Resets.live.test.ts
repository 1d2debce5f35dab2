/** What developers do to a database while nodes run on it. The next start must work. */
import { Effect, Layer } from "effect"
import { execFileSync } from "node:child_process"
import { connect, createServer, type Socket } from "node:net"
import { join } from "node:path"
import { ActorNode, ClusterNode } from "synod/cluster"
import { ActorStore } from "synod/durable/ActorStore"
import { rolledBack } from "synod/protocols/durable-actors/Imports"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { binaries, type Server, start as startPostgres } from "../../benchmarks/suites/commit/postgres.js"
import { once, patient, start } from "../cluster/live.js"
import { add, count, isReady, on, soon, Total } from "../cluster/support.js"
import { Counter } from "../durable/actors/actor-node/support.js"
import { batch, claim, put, read } from "../durable/actors/stores/conformance.js"
import { storeOf } from "./support.js"

const actors = ActorNode.layer([Counter], { partitions: 2, timeout: "1 minute" })

/** A port that leads to a server, like that of a container. */
const routeTo = async (target: Server | undefined) => {
  const [port, sockets] = [await freePort(), new Array<Socket>()]
  const listener = createServer((near) => {
    if (target === undefined) return void near.destroy()
    const far = connect(target.port, target.host)
    sockets.push(near.on("error", () => far.destroy()), far.on("error", () => near.destroy()))
    near.pipe(far).pipe(near)
  }).listen(port, "127.0.0.1")
  const lead = (next: Server | undefined) => {
    target = next
    for (const socket of sockets.splice(0)) socket.destroy()
  }
  onTestFinished(() => (listener.close(), lead(undefined)))
  return { lead, port }
}

describe.skipIf(binaries() === undefined)("a database under running nodes", () => {
  let server: Server
  beforeAll(async () => void (server = await startPostgres()))
  afterAll(() => server.stop())

  const urlOf = (database: string, { port }: Pick<Server, "port"> = server) =>
    `postgres://synod@127.0.0.1:${port}/${database}`
  const login = () => ({ host: server.host, port: server.port, username: "synod", database: "postgres" })
  const psql = (input: string, url = urlOf("postgres")) =>
    execFileSync(join(binaries()!, "psql"), ["-XqAt", "-v", "ON_ERROR_STOP=1", url], { input, stdio: "pipe" })
      .toString()
  const dump = (...args: Array<string>) => execFileSync(join(binaries()!, "pg_dump"), args).toString()
  const run = Effect.runPromise
  const openStore = (schema: string) => start(storeOf(login(), schema)).runPromise(ActorStore)
  const nodeOn = (postgresUrl: string, secret = "the secret of the first nodes") =>
    start(on(Layer.merge(Total.layer, actors), { ...patient, postgresUrl, secret, listen: "127.0.0.1:0" }))
  const hasHalted = soon(Effect.map(ClusterNode.health, ({ isLive }) => expect(isLive).toBe(false)))
  const use = Effect.andThen(soon(isReady), Effect.all([count(), add()]))

  it("gets no lease from a client of its former log", async () => {
    const layer = PostgresLog.layerConnect(login(), { schema: "leases", timeout: "1 minute" })
    const open = Effect.flatMap(SharedLog, (logs) => logs.open("log"))
    const old = await start(layer).runPromise(Effect.scoped(open))
    psql("DROP SCHEMA leases CASCADE")
    await once(layer, Effect.void)
    await run(Effect.scoped(Effect.timeoutOption(old.campaign("old"), "1 second")))
    expect(await once(layer, Effect.scoped(Effect.flatMap(open, (log) => log.head)))).toBe(0)
  })

  it("keeps its new store from the seals and commits of a former host, although the epochs repeat", async () => {
    const old = await openStore("stores")
    await run(old.coordinate([], [claim(0, 0, "old")]))
    psql("DROP SCHEMA stores CASCADE")
    const next = await openStore("stores")
    await run(next.coordinate([], [claim(0, 0, "next")]))
    for (const sequence of [1, 2]) {
      expect(await run(old.commit([batch(0, 1, sequence, put("actors", "ann", "1"))]))).toEqual(["Fenced"])
      await run(old.coordinate([], [claim(1, 0, "old")]))
    }
    expect((await run(next.coordinate([], []))).partitions.map(({ owner }) => owner)).toEqual(["next", ""])
    expect(await run(read(next, "actors", 0, "ann"))).toBeUndefined()
  })

  it("is still sealed if an older dump takes its place", async () => {
    const store = await openStore("dumps")
    const older = dump("-n", "dumps", urlOf("postgres"))
    await run(store.coordinate([], [claim(0, 0, "old")]))
    psql(`DROP SCHEMA dumps CASCADE; ${older}`)
    expect((await run(store.coordinate([], []))).partitions.map(({ owner }) => owner)).toEqual([rolledBack, rolledBack])
  })

  it("serves a new node after a reset, while the former one asks for a restart", async () => {
    psql("CREATE DATABASE development")
    const old = nodeOn(urlOf("development"))
    expect(await old.runPromise(use)).toEqual([1, 1])
    psql("DROP DATABASE development WITH (FORCE); CREATE DATABASE development")
    const next = nodeOn(urlOf("development"))
    expect(await next.runPromise(use)).toEqual([1, 1])
    await old.runPromise(hasHalted)
    await old.dispose()
    expect(await next.runPromise(use)).toEqual([2, 2])
  })

  it("serves a new node after its whole server was replaced under two others", async () => {
    const other = await startPostgres()
    onTestFinished(other.stop)
    psql("CREATE DATABASE container")
    psql("CREATE DATABASE container", urlOf("postgres", other))
    const routes = [await routeTo(server), await routeTo(server)]
    const old = routes.map((route) => nodeOn(urlOf("container", route)))
    for (const node of old) await node.runPromise(use)
    const url = urlOf("container", other)
    const connection = { ...login(), port: other.port, database: "container" }
    await once(PostgresLog.layerConnect(connection, { schema: "synod_actors" }), Effect.void)
    await once(storeOf(connection, "synod_actors"), Effect.void)
    // one node finds the new server, while the other still speaks for the former one
    routes[1]!.lead(undefined)
    routes[0]!.lead(other)
    const notes = () => psql("SELECT encode(data, 'escape') FROM synod_actors.piece WHERE log = 0", url)
    await old[0]!.runPromise(hasHalted)
    await expect.poll(notes, { timeout: 60_000, interval: 500 }).not.toBe("")
    routes[1]!.lead(other)
    await Promise.all(old.map((node) => node.dispose()))
    expect(notes()).not.toContain("#rival")
    expect(await nodeOn(url).runPromise(use)).toEqual([1, 1])
  })

  it("can be copied for staging, and each copy goes its own way", async () => {
    const other = await startPostgres()
    onTestFinished(other.stop)
    psql("CREATE DATABASE production; CREATE DATABASE staging")
    psql("CREATE DATABASE production", urlOf("postgres", other))
    const production = nodeOn(urlOf("production"))
    expect(await production.runPromise(use)).toEqual([1, 1])
    for (const url of [urlOf("staging"), urlOf("production", other)]) {
      psql(dump(urlOf("production")), url)
      const staging = nodeOn(url, "the secret of the staging nodes")
      expect(await staging.runPromise(use)).toEqual([2, 2])
      await staging.dispose()
    }
    expect(await production.runPromise(use)).toEqual([2, 2])
  })
})
