/** One statement on the exact views sees a transaction wholly or not at all. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Context, Deferred, Effect, Fiber, Layer, ManagedRuntime, Schedule } from "effect"
import { Client } from "pg"
import { ActorStore, DurableActors, Network } from "synod"
import { ActorNode } from "synod/durable"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { vi } from "vitest"
import { binaries, type Server, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { scaled } from "../../../scale.js"
import { client } from "../../../services/consensus/shared-log/postgres.js"
import { quiet } from "../../../services/support.js"
import { run, shelf, step } from "../collections/shelf.js"
import { outcomeOf, range } from "../stage.js"
import { credit, debit, makeJudge, part, patient, transaction, walletWith } from "./market.js"

const Wallet = walletWith({ sql: true })
const Shelf = shelf({ sql: true })

describe.skipIf(binaries() === undefined)("the exact views", { concurrent: false }, () => {
  let server: Server
  let reader: Client
  beforeAll(async () => {
    server = await start()
    reader = new Client({ host: server.host, port: server.port, user: server.username, database: "postgres" })
    await reader.connect()
  })
  afterAll(() => reader?.end().finally(server.stop))

  const query = (text: string) =>
    Effect.promise(async () => (await reader.query({ text, rowMode: "array" })).rows as Array<Array<unknown>>)

  const until = (schema: string, folder: string, count: number) =>
    Effect.repeat(query(`SELECT FROM ${schema}.counters WHERE starts_with(key, '${folder}/')`), {
      until: (rows) => rows.length === count,
      schedule: Schedule.spaced(10)
    }).pipe(Effect.timeout("30 seconds"))

  const complete = (schema: string) =>
    Effect.repeat(query(`SELECT bool_and(is_complete) FROM ${schema}.actor_types`), {
      until: ([row]) => row![0] === true,
      schedule: Schedule.spaced(10)
    })

  /** The tables of the copy, which can have half a transaction. */
  const tablesOf = (schema: string) => ({
    states: `${schema}.json_states`,
    rows: `(SELECT r.* FROM ${schema}.json_rows AS r JOIN ${schema}.json_states AS s
      ON s.type = r.type AND s.id = r.id AND r.generation = ANY(s.generations)) AS r`
  })
  const viewsOf = (schema: string, suffix = "") => ({
    states: `${schema}.actor_states${suffix}`,
    rows: `${schema}.actor_rows${suffix}`
  })

  /** The states, and then the rows. */
  const seen = (from: ReturnType<typeof viewsOf>) =>
    Effect.zipWith(
      query(`SELECT id, coalesce(state->'city', state) FROM ${from.states} ORDER BY 1`),
      query(`SELECT id, key, value FROM ${from.rows} ORDER BY 1, 2`),
      (states, rows) => [...states, ...rows]
    )

  /** A host that stores its locks, and whose commits that end a lock wait for `gate`. */
  const held = (schema: string, types: Array<never>, gate: Deferred.Deferred<void>) => {
    const unlocks = ({ writes }) => writes.some(({ key, value }) => key.startsWith("!lock/") && value === undefined)
    const store = Layer.flatMap(PostgresActorStore.layer({ node: "a", schema, partitions: 2 }), (context) => {
      const inner = Context.get(context, ActorStore.ActorStore)
      const commit = (batches) =>
        Effect.andThen(batches.some(unlocks) ? Deferred.await(gate) : Effect.void, inner.commit(batches))
      return Layer.succeed(ActorStore.ActorStore, { ...inner, commit, takesForeignWrites: undefined })
    })
    return Effect.provide(
      DurableActors.layer(types, { ...patient, lostAfter: "1 minute", maxStepBytes: 16_384 }).pipe(
        Layer.provide(store),
        Layer.provide([Network.layerMemory(), client(server)])
      )
    )
  }

  it.live.each(["agree", "refuse"])(
    "show the steps of locked actors from the verdict on, if that is to %s",
    (verdict) => {
      const [judge, gate] = [makeJudge(), Deferred.makeUnsafe<void>()]
      const write = (city: string) => (given) => {
        given.state = { city, rings: 0 }
        given.books.set(1, "one")
        given.books.set(2, "two")
      }
      const changes = {
        cleared: ({ books }) => (books.clear(), books.set(3, "three")),
        cut: (given) => void (given.state = { city: "\u0001".repeat(2_800), rings: 0 }),
        cutRow: ({ books }) => books.set(1, "\u0001".repeat(2_800)),
        deleted: ({ self }) => self.delete(),
        edited: ({ books }) => (books.remove(1), books.set(2, "zwei \"😀\""), books.set(4, "four")),
        fresh: write("Oslo"),
        read: () => {}
      }
      const old = Object.keys(changes).filter((id) => id !== "fresh")
      const before = [...old.map((id) => [id, "Lyon"]), ...old.flatMap((id) => [[id, 1, "one"], [id, 2, "two"]])]
      const after = verdict === "refuse" ? before : [
        ["cleared", "Lyon"],
        ["cut", null],
        ["cutRow", "Lyon"],
        ["edited", "Lyon"],
        ["fresh", "Oslo"],
        ["read", "Lyon"],
        ["cleared", 3, "three"],
        ["cut", 1, "one"],
        ["cut", 2, "two"],
        ["cutRow", 1, null],
        ["cutRow", 2, "two"],
        ["edited", 2, "zwei \"😀\""],
        ["edited", 4, "four"],
        ["fresh", 1, "one"],
        ["fresh", 2, "two"],
        ["read", 1, "one"],
        ["read", 2, "two"]
      ]
      const both = Effect.all([seen(tablesOf(verdict)), seen(viewsOf(verdict, "_exact"))])
      return Effect.gen(function*() {
        for (const id of old) yield* step(Shelf, id, write("Lyon"))
        const parts = Object.entries(changes).map(([id, body]) => part(Shelf, id, run(body)))
        const running = yield* Effect.forkChild(outcomeOf(transaction([...parts, judge.waiting])))
        yield* until(verdict, "!lock", parts.length)
        expect(yield* both).toEqual([before, before])
        yield* Effect.andThen(judge[verdict], until(verdict, "!verdict", 1))
        expect(yield* both).toEqual([before, after])
        yield* Effect.andThen(Deferred.succeed(gate, undefined), Fiber.join(running))
        expect(yield* both).toEqual([after, after])
      }).pipe(
        Effect.ensuring(Effect.all([judge.agree, Deferred.succeed(gate, undefined)])),
        held(verdict, [Shelf, judge.Judge], gate),
        quiet
      )
    }
  )

  const sums = (schema: string) =>
    query(
      `SELECT ${
        [tablesOf(schema), viewsOf(schema)].map(({ states }) => `(SELECT sum(state::int)::int FROM ${states})`)
      }`
    )

  it.live("have the whole of a transfer of which the table has half", () => {
    const gate = Deferred.makeUnsafe<void>()
    return Effect.gen(function*() {
      for (const id of ["ann", "bob"]) yield* transaction([credit(id, 1, Wallet)])
      yield* Effect.andThen(complete("half"), until("half", "!verdict", 0))
      const running = yield* Effect.forkChild(transaction([debit("ann", 30, Wallet), credit("bob", 30, Wallet)]))
      yield* Effect.andThen(until("half", "!lock", 1), until("half", "!verdict", 1))
      expect(yield* sums("half")).toEqual([[232, 202]])
      yield* Effect.andThen(Deferred.succeed(gate, undefined), Fiber.join(running))
      expect(yield* sums("half")).toEqual([[202, 202]])
    }).pipe(Effect.ensuring(Deferred.succeed(gate, undefined)), held("half", [Wallet], gate), quiet)
  })

  it.live("have the whole of a transaction that is too large for one commit", () => {
    const gate = Deferred.makeUnsafe<void>()
    const ids = range(8).map(String)
    const count = (from: string) => `(SELECT count(*)::int FROM ${from} WHERE length(value #>> '{}') = 1000)`
    const counts = query(`SELECT ${count(tablesOf("large").rows)}, ${count(viewsOf("large").rows)}`)
    return Effect.gen(function*() {
      yield* Effect.andThen(step(Shelf, "0", ({ books }) => books.set(0, "first")), complete("large"))
      const parts = ids.map((id) => part(Shelf, id, run(({ books }) => books.set(1, "x".repeat(1_000)))))
      const running = yield* Effect.forkChild(transaction(parts))
      yield* Effect.raceFirst(until("large", "!verdict", 1), Fiber.join(running))
      expect(yield* counts).toEqual([[1, ids.length]])
      yield* Effect.andThen(Deferred.succeed(gate, undefined), Fiber.join(running))
    }).pipe(Effect.ensuring(Deferred.succeed(gate, undefined)), held("large", [Shelf], gate), quiet)
  })

  it.each(["one commit", "stored locks"])(
    "keep their sums while two hosts commit and abort transfers with %s",
    async (way) => {
      const hasLocks = way === "stored locks"
      await reader.query("DROP SCHEMA IF EXISTS synod_actors CASCADE")
      const postgresUrl = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
      // the hosts have random names, so with few partitions one of them could get none
      const options = {
        postgresUrl,
        create: true,
        secret: "shared-0123456789abcdef",
        listen: "127.0.0.1:0",
        partitions: 32,
        ...patient
      }
      const hosts = range(2).map(() => ManagedRuntime.make(ActorNode.layer([Wallet, Shelf], options)))
      /** Each transfer is also entered on two shelves, as 1 and as -1. */
      const books = (id: string, key: number, coins: number) =>
        part(Shelf, id, run(({ books }) => books.set(key, String(coins))))
      const transfer = (i: number) =>
        outcomeOf(transaction([
          debit(`w${i % 6}`, i % 7 === 0 ? 9_999 : 3, Wallet),
          credit(`w${(i + 1 + i % 5) % 6}`, 3, Wallet),
          books(`s${i % 4}`, i, 1),
          books(`s${(i + 1) % 4}`, i, -1)
        ]))
      const found = new Set<string>()
      try {
        for (const host of hosts) {
          await host.runPromise(DurableActors.ready)
          const { env } = await host.runPromise(DurableActors.DurableActors)
          if (hasLocks) vi.spyOn(env.store, "takesForeignWrites").mockReturnValue(false)
        }
        await hosts[0]!.runPromise(transaction(range(6).map((i) => credit(`w${i}`, 900, Wallet))))
        const owners = query("SELECT DISTINCT owner FROM synod_actors.partitions WHERE owner <> ''")
        await Effect.runPromise(
          Effect.repeat(owners, { until: (all) => all.length === 2, schedule: Schedule.spaced(50) })
        )
        await Effect.runPromise(complete("synod_actors"))
        const all = [tablesOf("synod_actors"), viewsOf("synod_actors")].map((
          { rows, states }
        ) => `(SELECT sum(state::int) FROM ${states} WHERE type = 'Wallet') || ' ' ||
          (SELECT coalesce(sum((value #>> '{}')::int), 0) FROM ${rows})`)
        const audit = Effect.map(query(`SELECT ${all}`), ([[plain, exact]]) => {
          found.add(`exact ${exact}`)
          if (plain !== "6000 0") found.add("half")
        })
        const traffic = Effect.forEach(
          range(scaled(60)),
          (i) => Effect.promise(() => hosts[i % 2]!.runPromise(transfer(i))),
          { concurrency: 8 }
        )
        // with locks, the run proves something only if a statement has met a transaction that was half applied
        const rounds = Effect.repeat(traffic, { until: () => !hasLocks || found.has("half") })
        const outcomes = await Effect.runPromise(Effect.raceFirst(rounds, Effect.forever(audit)))
        expect(new Set(outcomes.map((one) => Array.isArray(one) || one))).toEqual(new Set([true, "NotEnough"]))
        expect([...found].sort()).toEqual(["exact 6000 0", ...hasLocks ? ["half"] : []])
      } finally {
        await Promise.all(hosts.map((host) => host.dispose()))
      }
    }
  )
})
