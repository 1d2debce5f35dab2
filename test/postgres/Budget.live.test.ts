/** All services of a node share one number of connections. */
import { Effect, Layer, Stream } from "effect"
import { ActorNode, ClusterNode, DistributedLock, KeyValue } from "synod/cluster"
import { ActorStore, DurableActors } from "synod/durable"
import { describe, expect, it } from "vitest"
import { binaries } from "../../benchmarks/suites/commit/postgres.js"
import { once, patient, start } from "../cluster/live.js"
import { actors, add, count, isReady, on, portableInRealTime, soon, usePortable } from "../cluster/support.js"
import { Counter } from "../durable/actors/actor-node/support.js"
import { database, eventually, networks } from "./guest.js"

const many = <A, E, R>(times: number, use: (i: number) => Effect.Effect<A, E, R>) =>
  Effect.forEach(Array.from({ length: times }, (_, i) => i), use, { concurrency: "unbounded", discard: true })

const openSnapshot = Effect.flatMap(ActorStore.ActorStore, (store) => store.snapshot("latest"))

const read = Effect.flatMap(ActorStore.ActorStore, (store) => store.get([{ table: "actors", partition: 0, key: "x" }]))

describe.skipIf(binaries() === undefined)("the connections of a node", () => {
  it.each(["tcp", "postgres"] as const)(
    "are at most 6 through a start, load, a backup and a restart of the server, on the network %s",
    async (network) => {
      const { excess, restart, rows, urlOf } = await database()
      const nodes = ["a", "b"].map((id) =>
        start(on(portableInRealTime, { ...patient, ...networks[network], id, postgresUrl: urlOf(id) }))
      )
      await Promise.all(nodes.map((node) => node.runPromise(soon(isReady))))
      await nodes[1]!.runPromise(usePortable(1, "a,b"))
      const load = Effect.all([
        many(50, (i) => add(`actor ${i}`)),
        many(50, () => read),
        many(20, (i) => KeyValue.put(`key ${i}`, "value")),
        many(20, () => count()),
        Stream.runDrain(ClusterNode.backupStream())
      ], { concurrency: "unbounded" })
      for (const node of nodes) await node.runPromise(soon(load))
      restart()
      for (const node of nodes) await node.runPromise(soon(load))

      expect(await excess()).toEqual([])
      expect(await rows("SELECT DISTINCT application_name AS name FROM pg_stat_activity WHERE usename IN ('a', 'b')"))
        .toEqual([{ name: "synod" }])
    }
  )

  it("may be 2 for durable actors without ports, also through a restart of the server", async () => {
    const { excess, restart, rows, urlOf } = await database()
    const nodes = ["a", "b"].map((id) => {
      const settings = { ...networks.postgres, id, postgresUrl: urlOf(id), postgresConnections: 2 }
      return start(ActorNode.layer([Counter], { ...settings, lostAfter: "10 seconds", timeout: "1 minute" }))
    })
    await rows("ALTER ROLE a CONNECTION LIMIT 2; ALTER ROLE b CONNECTION LIMIT 2")
    await Promise.all(nodes.map((node) => node.runPromise(DurableActors.ready)))
    await eventually(() => rows("SELECT DISTINCT owner FROM synod_actors.partitions WHERE owner <> ''")).toHaveLength(2)
    const load = many(100, (i) => add(`actor ${i}`))
    for (const node of nodes) await node.runPromise(load)
    expect(await excess()).toEqual([])
    restart()
    for (const node of nodes) await node.runPromise(soon(load))
  })

  it("keep partitions, leases and locks alive while all common ones hang, and add none for a timeout", async () => {
    const { excess, rows, urlOf } = await database()
    const services = Layer.merge(
      ActorNode.layer([Counter], { timeout: "1 minute" }),
      DistributedLock.layer({ lease: "1 minute" })
    )
    const [a, b] = ["a", "b"].map((id) => start(on(services, { ...networks.postgres, id, postgresUrl: urlOf(id) })))
    for (const node of [b!, a!]) await node.runPromise(soon(isReady))
    const owners = () => rows("SELECT partition, owner, epoch FROM synod_actors.partitions WHERE owner LIKE '%a'")
    await eventually(async () => (await owners()).length).toBeGreaterThan(0)
    await a!.runPromise(many(300, (i) => add(`actor ${i}`)))
    const before = await owners()

    // each read of the role "a" hangs until the gate opens, whatever its timeouts are
    await rows(`CREATE TABLE public.gate AS SELECT false AS is_open; GRANT SELECT ON public.gate TO shop;
      CREATE FUNCTION public.pass() RETURNS void LANGUAGE plpgsql VOLATILE AS $$ BEGIN
        WHILE session_user = 'a' AND NOT (SELECT is_open FROM public.gate) LOOP PERFORM pg_sleep(0.2); END LOOP;
      END $$`)
    const [{ source }] = await rows("SELECT pg_get_functiondef('synod_actors.get_rows'::regproc) AS source")
    await rows(source.replace(/\bBEGIN\b/, "BEGIN PERFORM public.pass();"))
    const hanging = "SELECT pid FROM pg_stat_activity WHERE usename = 'a' AND wait_event = 'PgSleep' ORDER BY pid"
    const timeOut = many(10, () => Effect.flip(read))
    await a!.runPromise(timeOut)
    // That was twice `lostAfter`. Ten heartbeats later, the host would hand its partitions to the healthy one by itself.
    expect(await owners()).toEqual(expect.arrayContaining(before))
    const abandoned = await rows(hanging)
    expect(abandoned).toHaveLength(3)

    const leases = () => rows("SELECT log, term, candidate FROM synod_actors.lease WHERE until > now() ORDER BY log")
    const held = await leases()
    await a!.runPromise(Effect.zip(timeOut, DistributedLock.withLock("total")(() => Effect.void), { concurrent: true }))
    await eventually(() => rows(hanging)).toEqual(abandoned)
    expect(await leases()).toEqual(expect.arrayContaining(held))
    expect(await excess()).toEqual([])

    await rows("UPDATE public.gate SET is_open = true")
    await a!.runPromise(soon(read))
  })

  it("are refused below their minimum, and a backup always leaves one to the commits", async () => {
    const { rows, urlOf } = await database()
    const settings = { ...networks.tcp, postgresUrl: `${urlOf("a")}?application_name=shop` }
    const alone = (postgresConnections: number) =>
      ActorNode.layer([Counter], { ...settings, postgresConnections, timeout: "1 minute" })
    await expect(once(alone(1), Effect.void)).rejects.toThrow("needs at least 2 connections")
    await expect(once(alone(2), Effect.scoped(openSnapshot))).rejects.toThrow("no connection for a backup")
    await expect(once(on(actors, { ...settings, postgresConnections: 4 }), Effect.void)).rejects.toThrow("at least 5")

    const node = start(alone(3))
    await node.runPromise(DurableActors.ready)
    const refusal = await node.runPromise(Effect.scoped(Effect.gen(function*() {
      yield* openSnapshot
      yield* many(20, (i) => add(`actor ${i}`))
      return yield* Effect.flip(openSnapshot)
    })))
    expect(refusal.message).toContain("raise SYNOD_POSTGRES_CONNECTIONS")
    expect(await rows("SELECT application_name AS name FROM pg_stat_activity WHERE usename = 'a'"))
      .toEqual([{ name: "shop" }, { name: "shop" }, { name: "shop" }])
  })
})
