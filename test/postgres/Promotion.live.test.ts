import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Redacted, Schedule } from "effect"
import { Client } from "pg"
import { ActorNode, ClusterNode } from "synod/cluster"
import { recoverDatabase } from "synod/durable/actors/internal/actor-node/recovery"
import { ActorStore } from "synod/durable/ActorStore"
import * as DurableActors from "synod/durable/DurableActors"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import { layerClient } from "synod/postgres/connect"
import { logsOf } from "synod/services/consensus/internal/shared-log/postgres/service"
import * as LogConsensus from "synod/services/LogConsensus"
import * as PostgresLog from "synod/services/PostgresLog"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { count, on, Total, total } from "../cluster/support.js"
import { Account, ask, Balance, Deposit, tell, Transfer } from "../durable/actors/bank.js"
import { address } from "../network/postgresClient.js"
import { quiet } from "../services/support.js"

const query = ({ port }: Server, text: string) =>
  Effect.promise(async () => {
    const client = new Client(`postgres://synod@127.0.0.1:${port}/postgres`)
    await client.connect()
    return (await client.query(text).finally(() => client.end())).rows
  })

const until = <A, E>(effect: Effect.Effect<A, E>, isDone: (value: A) => boolean) =>
  Effect.repeat(effect, { until: isDone, schedule: Schedule.spaced(50) })

const storeOf = (node: string, port: number, schema: string) =>
  PostgresActorStore.layerConnect(
    { host: "127.0.0.1", port, database: "postgres", username: "bank" },
    { node, schema, partitions: 4 }
  )

const serverOf = (options: Parameters<typeof start>[0]) =>
  Effect.acquireRelease(Effect.promise(() => start(options)), (one) => Effect.sync(one.stop))

/** Returns a function that starts a host, which reaches its server through an address of its own. */
const hostsOn = (server: Server, schema: string) =>
  Effect.map(Layer.build(Network.layerMemory()), (network) => (node: string) =>
    Effect.gen(function*() {
      const name = yield* address(server.port)
      const layer = Layer.provide(DurableActors.layer([Account]), storeOf(node, name.port, schema))
      const context = yield* Effect.provide(Layer.build(layer), network)
      const run = <A, E>(effect: Effect.Effect<A, E, DurableActors.DurableActors>) => Effect.provide(effect, context)
      const moveTo = ({ port }: Server) => (name.leadTo(port), name.cut())
      yield* run(DurableActors.ready)
      return { health: run(DurableActors.health), moveTo, run }
    }))

describe.skipIf(binaries() === undefined)("the timeline of PostgreSQL", { concurrent: false }, () => {
  let former: Server
  beforeAll(async () => {
    former = await start()
    await Effect.runPromise(query(former, "CREATE ROLE bank LOGIN; GRANT CREATE ON DATABASE postgres TO bank"))
  })
  afterAll(() => former?.stop())

  it.live("stops the host of a former primary, until it reaches the new one", () =>
    quiet(Effect.gen(function*() {
      const hostOf = yield* hostsOn(former, "bank")
      const [a, b] = [yield* hostOf("a"), yield* hostOf("b")]
      yield* a.run(tell(Account, "ann", new Deposit({ amount: 100 })))
      const promoted = yield* Effect.acquireRelease(
        Effect.promise(() => start({ standbyOf: former })),
        (one) => Effect.sync(one.stop)
      )
      // the handover has ended, and the standby has all commits, so the promotion loses nothing
      const placement = "SELECT string_agg(right(owner, 1), '' ORDER BY partition) AS hosts FROM bank.partitions"
      yield* until(query(promoted, placement), ([{ hosts }]) => hosts === "babb")
      expect(yield* b.run(ask(Account, "ann", new Balance()))).toBe(100)
      const [{ lsn }] = yield* query(former, "SELECT pg_current_wal_lsn() AS lsn")
      yield* until(query(promoted, `SELECT WHERE pg_last_wal_replay_lsn() >= '${lsn}'`), (rows) => rows.length === 1)
      yield* query(promoted, "SELECT pg_promote()")
      b.moveTo(promoted)

      yield* until(a.health, ({ problems }) => problems.some((problem) => problem.includes("former primary")))
      const withdraw = ask(Account, "ann", new Transfer({ to: "shop", amount: 100 }))
      expect(yield* Effect.flip(a.run(withdraw))).toMatchObject({ detail: expect.stringContaining("timeline 2") })
      expect(yield* b.run(withdraw)).toBe(0)
      expect(yield* query(former, "SELECT FROM bank.members WHERE key LIKE '#timeline/%'")).toHaveLength(1)
      a.moveTo(promoted)
      yield* until(a.health, ({ isReady }) => isReady)
      expect(yield* a.run(ask(Account, "ann", new Balance()))).toBe(0)
    })))

  it.live("lets a running host commit nothing on a copy while another one uses the original", () =>
    quiet(Effect.gen(function*() {
      const hostOf = yield* hostsOn(former, "led")
      const [a, b] = [yield* hostOf("a"), yield* hostOf("b")]
      const placement = "SELECT string_agg(right(owner, 1), '' ORDER BY partition) AS hosts FROM led.partitions"
      yield* until(query(former, placement), ([{ hosts }]) => hosts === "babb")
      const copy = yield* serverOf({ copyOf: former })
      b.moveTo(copy)
      const deposit = (id: string) => b.run(tell(Account, id, new Deposit({ amount: 1 }), { timeout: 5_000 }))
      yield* Effect.forEach("abcdefgh", (id) => Effect.ignore(deposit(id)), { concurrency: "unbounded" })
      yield* until(b.health, ({ problems }) => problems.some((problem) => problem.includes("another server")))
      expect(yield* query(copy, "SELECT key FROM led.actors WHERE key <> 'marker'")).toEqual([])
      expect(yield* a.run(ask(Account, "ann", new Balance(), { timeout: 30_000 }))).toBe(0)
    })))

  for (const behind of ["former", "promoted"] as const) {
    it.live(`seals only the ${behind} server if that lacks a commit, although the pool reaches both`, () =>
      Effect.gen(function*() {
        const name = yield* address(former.port)
        const layer = Layer.provide(storeOf("a", name.port, behind), Network.layerMemory())
        const store = Context.get(yield* Layer.build(layer), ActorStore)
        const { epoch } = (yield* store.coordinate([], [{ partition: 0, epoch: 0, owner: "1:a" }])).partitions[0]!
        const promoted = yield* serverOf({ standbyOf: former })
        yield* query(promoted, "SELECT pg_promote()")
        const [stale, current] = behind === "former" ? [former, promoted] : [promoted, former]
        const writes = [{ table: "actors", key: "ann", value: new Uint8Array(1) }] as const
        const moveTo = ({ port }: Server) => (name.leadTo(port), name.cut())
        const look = Effect.eventually(store.coordinate([], []))
        const commitAt = (server: Server, sequence: number) =>
          Effect.gen(function*() {
            moveTo(server)
            store.bindTo!(store.timelineOf!(yield* look))
            const [verdict] = yield* Effect.eventually(store.commit([{ partition: 0, epoch, sequence, writes }]))
            return verdict
          })
        const ownerAt = (server: Server) =>
          Effect.map(query(server, `SELECT owner FROM ${behind}.partitions WHERE partition = 0`), ([row]) => row.owner)
        expect(yield* commitAt(current, 1)).toBe("Committed")
        // the store logs the loss before it seals, and that statement gets a connection to the other server
        const switching = Logger.layer([Logger.make(() => moveTo(current))], { mergeWithExisting: true })
        yield* Effect.provide(Effect.timeoutOption(commitAt(stale, 2), 1_000), switching)
        expect([yield* commitAt(current, 2), yield* ownerAt(current)]).toEqual(["Committed", "1:a"])
        moveTo(stale)
        yield* look
        expect([yield* ownerAt(stale), yield* ownerAt(current)]).toEqual([
          expect.stringContaining("rolled back"),
          "1:a"
        ])
      }).pipe(Effect.provide(Logger.layer([]))))
  }

  it.live("binds the statements of a shared log, and stops the machines of a former primary", () =>
    quiet(Effect.gen(function*() {
      const nodeOf = (id: string) =>
        Effect.gen(function*() {
          const name = yield* address(former.port)
          const postgresUrl = `postgres://bank@127.0.0.1:${name.port}/postgres`
          const settings = {
            id,
            postgresUrl,
            postgresSchema: "sums",
            create: true,
            listen: "127.0.0.1:0",
            replicas: { timeout: 60_000 }
          }
          const context = yield* Layer.build(on(Total.layer, settings))
          return { name, run: Effect.provide(context) }
        })
      const [a, b] = [yield* nodeOf("a"), yield* nodeOf("b")]
      expect([yield* a.run(count(100)), yield* b.run(total)]).toEqual([100, 100])
      // each node has a session and an address
      yield* until(
        query(former, `SELECT FROM sums.log WHERE name LIKE '%addresses%commands%' AND head >= 4`),
        (rows) => rows.length === 1
      )
      yield* until(a.run(ClusterNode.members), ({ length }) => length === 2)
      const name = yield* address(former.port)
      const client = yield* Layer.build(
        layerClient({ host: "127.0.0.1", port: name.port, database: "postgres", username: "bank" })
      )
      const { server, service } = yield* Effect.provide(logsOf({ schema: "sums" }), client)
      const log = yield* Effect.tap(service.open("bound"), server.look)
      const promoted = yield* Effect.acquireRelease(
        Effect.promise(() => start({ standbyOf: former })),
        (one) => Effect.sync(one.stop)
      )
      yield* query(promoted, "SELECT pg_promote()")
      const move = (one: typeof name) => (one.leadTo(promoted.port), one.cut())

      move(name)
      const entry = new Uint8Array(1)
      const requests = [
        log.head,
        log.read(0, 1),
        log.append([entry]),
        log.append([entry, entry]),
        log.snapshot.load,
        log.compact(0)
      ]
      for (const request of requests) {
        yield* until(Effect.flip<unknown, Error, never>(request), ({ message }) => message.includes("new timeline"))
      }
      expect(yield* Effect.eventually(Effect.andThen(server.look, log.head))).toBe(0)

      move(b.name)
      yield* until(a.run(ClusterNode.health), ({ problems }) => problems.some((one) => one.includes("former primary")))
      expect(yield* b.run(count(-100))).toBe(0)
      yield* until(
        query(former, "SELECT FROM sums.piece WHERE log = 0 AND data LIKE '#timeline/%'"),
        (rows) => rows.length === 1
      )
      move(a.name)
      expect(yield* a.run(total)).toBe(0)
    })))

  for (const [schema, ids] of [["alone", ["a"]], ["cluster", ["a", "b"]]] as const) {
    it.live(`refuses a copy whose host has the name of a running one: ${schema}`, () => {
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      return Effect.gen(function*() {
        const hostOf = (id: string, { port }: Server) => {
          const postgresUrl = `postgres://bank@127.0.0.1:${port}/postgres`
          const settings = {
            id,
            postgresUrl,
            postgresSchema: schema,
            create: true,
            listen: "127.0.0.1:0",
            lostAfter: 5_000
          }
          const options = { partitions: 4, timeout: 60_000 }
          return Layer.build<never, unknown, DurableActors.DurableActors>(
            schema === "alone"
              ? ActorNode.layer([Account], { ...settings, ...options })
              : on(ActorNode.layer([Account], options), settings)
          )
        }
        const [original] = yield* Effect.forEach(ids, (id) => hostOf(id, former))
        yield* Effect.provide(tell(Account, "ann", new Deposit({ amount: 100 })), original!)
        const copy = yield* serverOf({ copyOf: former })
        const drill = yield* hostOf("a", copy)
        const withdraw = ask(Account, "ann", new Transfer({ to: "shop", amount: 100 }), { timeout: 5_000 })
        expect(yield* Effect.isSuccess(Effect.provide(withdraw, drill))).toBe(false)
        yield* until(query(copy, `SELECT FROM ${schema}.members WHERE key LIKE '#rival/%'`), (rows) => rows.length > 0)
        expect(yield* Effect.provide(ask(Account, "ann", new Balance()), original!)).toBe(100)
        expect(lines.filter((line) => line.includes("two running processes"))).toEqual([])
      }).pipe(Effect.provide(logger))
    })
  }

  it.live("keeps a node without a network from returning to a former primary", () =>
    quiet(Effect.gen(function*() {
      const nodeOf = (node: string, port: number, timeout: number) =>
        Layer.build(Total.layer.pipe(
          Layer.provide(LogConsensus.layer({ node, cluster: "bank", timeout })),
          Layer.provide(PostgresLog.layerConnect({ host: "127.0.0.1", port, database: "postgres", username: "bank" }))
        ))
      const name = yield* address(former.port)
      const run = Effect.provide(yield* nodeOf("a", name.port, 60_000))
      const moveTo = ({ port }: Server) => (name.leadTo(port), name.cut())
      yield* run(count(100))
      const promoted = yield* serverOf({ standbyOf: former })
      yield* query(promoted, "SELECT pg_promote()")
      moveTo(promoted)
      expect(yield* run(count(-100))).toBe(0)
      moveTo(former)
      yield* until(query(former, "SELECT FROM synod.piece WHERE log = 0"), (rows) => rows.length === 1)
      const late = Effect.flatMap(nodeOf("b", former.port, 1_000), (node) => Effect.provide(total, node))
      expect(yield* Effect.isSuccess(late)).toBe(false)
      moveTo(promoted)
      expect(yield* run(total)).toBe(0)
    })))

  it.live("binds the reads and writes of a store, and recover lifts the refusal of machines", () =>
    quiet(Effect.gen(function*() {
      const layer = Layer.provide(storeOf("a", former.port, "bound"), Network.layerMemory())
      const store = Context.get(yield* Layer.build(layer), ActorStore)
      const own = store.timelineOf!(yield* store.coordinate([], []))!
      const range = { table: "actors", partition: 0, after: "", before: undefined, limit: 1 } as const
      const outcomes = Effect.forEach([
        () => store.get([{ table: "actors", partition: 0, key: "ann" }]),
        () => store.scan([range]),
        () => store.scan([{ ...range, isReversed: true }]),
        () => store.commit([{ partition: 0, epoch: 1, sequence: 1, writes: [] }]),
        () => store.coordinate([], [{ partition: 0, epoch: 0, owner: "1:a" }])
      ], (call) => Effect.match(call(), { onSuccess: () => "done", onFailure: ({ detail }) => detail }))
      store.bindTo!({ ...own, started: own.started - 1 })
      expect(yield* outcomes).toEqual(Array(5).fill(expect.stringContaining("new timeline")))
      store.bindTo!(own)
      expect(yield* outcomes).toEqual(Array(5).fill("done"))

      const url = Redacted.make(`postgres://bank@127.0.0.1:${former.port}/postgres`)
      const { server } = yield* Effect.provide(logsOf({ schema: "bound" }), yield* Layer.build(layerClient({ url })))
      yield* Effect.all([server.look, server.probe, server.write("#rival/x", 1), server.write("#server/x", 0)])
      yield* recoverDatabase({ _tag: "Postgres", schema: "bound", url })
      expect([...(yield* server.look)!.notes.keys()]).toEqual(["#server/x"])
    })))

  it.live("is not needed where the role may not read it, if the server may lose commits", () =>
    quiet(Effect.gen(function*() {
      const open = Effect.map(
        Layer.build(Layer.provide(storeOf("a", former.port, "denied"), Network.layerMemory())),
        Context.get(ActorStore)
      )
      const timelineAt = (store: Effect.Success<typeof open>) =>
        Effect.map(store.coordinate([], []), (view) => store.timelineOf!(view)?.number)
      const running = yield* open
      expect(yield* timelineAt(running)).toBe(1)
      yield* query(former, "REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC")
      expect([yield* timelineAt(running), yield* timelineAt(yield* open)]).toEqual([undefined, undefined])
    })))
})
