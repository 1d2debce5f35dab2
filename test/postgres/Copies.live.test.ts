/** A copy of a store begins paused, and the store itself never does. The nodes have the rights of an ordinary role. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Deferred, Effect, Fiber, Layer, Logger, Redacted, References, Schedule } from "effect"
import { execFileSync } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { ActorNode, DistributedLock, KeyValue } from "synod/cluster"
import { recoverDatabase } from "synod/durable/actors/internal/actor-node/recovery"
import * as DurableActors from "synod/durable/DurableActors"
import { signsOfCopiedDatabase } from "synod/postgres/place"
import { refusalOf } from "synod/postgres/refusal"
import * as Clocks from "synod/time/Clocks"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { on } from "../cluster/support.js"
import { Account, ask, Balance, Deposit, tell } from "../durable/actors/bank.js"
import { address } from "../network/postgresClient.js"
import { quiet } from "../services/support.js"
import { startOf, storeOf, withClient } from "./support.js"

const urlOf = ({ port }: { readonly port: number }, user = "bank") => `postgres://${user}@127.0.0.1:${port}/postgres`

const run = (program: string, args: ReadonlyArray<string>, input = "") =>
  execFileSync(join(binaries()!, program), args, { input }).toString().trim()

const psql = (server: Server, script: string) =>
  run("psql", ["-XqAt", "-v", "ON_ERROR_STOP=1", urlOf(server, "synod")], script)

const until = (server: Server, condition: string) =>
  Effect.repeat(Effect.sync(() => psql(server, `SELECT ${condition}`)), {
    until: (answer) => answer === "t",
    schedule: Schedule.spaced(100)
  })

const serverOf = (options: Parameters<typeof start>[0] = {}) =>
  Effect.acquireRelease(Effect.promise(() => start(options)), (one) => Effect.sync(one.stop))

const blank = Effect.tap(
  serverOf(),
  (server) => Effect.sync(() => psql(server, "CREATE ROLE bank LOGIN; GRANT CREATE ON DATABASE postgres TO bank"))
)

/** Runs a host until it has taken a deposit. Returns the sign for which the store was paused, or false, and resumes it. */
const pauseAt = (server: { readonly port: number }, user?: string, meanwhile: Effect.Effect<unknown> = Effect.void) =>
  Effect.gen(function*() {
    let log = ""
    const node = ActorNode.layer([Account], {
      postgresUrl: urlOf(server, user),
      listen: "127.0.0.1:0",
      partitions: 2,
      timeout: "1 minute"
    })
    const wasPaused = yield* Effect.gen(function*() {
      yield* DurableActors.ready
      yield* meanwhile
      yield* tell(Account, "ann", new Deposit({ amount: 1 }))
      return yield* DurableActors.resume("store")
    }).pipe(
      Effect.provide(Layer.provide(node, Logger.layer([Logger.make(({ message }) => void (log += message))]))),
      Effect.provideService(References.MinimumLogLevel, "Warn")
    )
    return wasPaused && signsOfCopiedDatabase.find(({ sentence }) => log.includes(sentence))?.name
  })

const restartCleanly = Effect.fnUntraced(function*(server: Server) {
  const lock = join(psql(server, "SHOW data_directory"), "postmaster.pid")
  process.kill(server.pid(), "SIGINT")
  yield* Effect.repeat(Effect.sync(() => existsSync(lock)), { while: Boolean, schedule: Schedule.spaced(50) })
  server.restart()
})

/** Makes a server answer as Amazon Aurora does. */
const hideTimeline = (server: Server) =>
  psql(
    server,
    `ALTER FUNCTION pg_catalog.pg_current_wal_lsn() RENAME TO former_wal_lsn;
    CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
    AS 'BEGIN RAISE object_not_in_prerequisite_state; END'`
  )

const production = Effect.tap(blank, (server) => pauseAt(server))

const story = (name: string, body) => it.live(name, () => quiet(Effect.gen(body)))

/** A clock that is an hour behind. */
const slowClock = Layer.unwrap(
  Effect.map(Clock.clockWith(Effect.succeed), (clock) =>
    Layer.succeed(
      Clock.Clock,
      Clocks.make(
        () => clock.currentTimeMillisUnsafe() - 3_600_000,
        () => clock.monotonicTimeNanosUnsafe(),
        (duration) => clock.sleep(duration)
      )
    ))
)

describe.skipIf(binaries() === undefined)("a store in PostgreSQL", { concurrent: false }, () => {
  story("pauses once in a dump that is loaded under the same names, elsewhere or in its place", function*() {
    const [source, staging] = [yield* production, yield* blank]
    const dump = run("pg_dump", [urlOf(source, "synod")])
    psql(staging, dump)
    expect([yield* pauseAt(staging), yield* pauseAt(staging)]).toEqual([
      expect.stringMatching(/^(tables|system)$/),
      false
    ])
    expect(yield* pauseAt(source)).toBe(false)
    psql(source, `SET client_min_messages = warning; DROP SCHEMA synod_actors CASCADE; ${dump}`)
    expect(yield* pauseAt(source)).toBe("tables")
  })

  story("pauses once on a copy of the files", function*() {
    const source = yield* production
    const copy = yield* serverOf({ copyOf: source })
    expect([yield* pauseAt(copy), yield* pauseAt(copy), yield* pauseAt(source)]).toEqual(["replay", false, false])
  })

  story("pauses on a copy of the files that was restarted before any node reached it", function*() {
    const copy = yield* serverOf({ copyOf: yield* production })
    yield* restartCleanly(copy)
    expect(yield* pauseAt(copy)).toBe("replay")
  })

  story("pauses on a copy at an address that its source has left", function*() {
    const source = yield* blank
    const former = yield* address(source.port)
    yield* pauseAt(former)
    yield* restartCleanly(source)
    expect(yield* pauseAt(source)).toBe(false)
    former.leadTo((yield* serverOf({ copyOf: source })).port)
    expect(yield* pauseAt(former)).toBe("replay")
  })

  story("pauses on another branch at Neon, and not after a restart of its own", function*() {
    const source = yield* blank
    const branchTo = (id: string) => psql(source, `ALTER ROLE bank SET neon.timeline_id = '${id}'`)
    branchTo("main")
    yield* pauseAt(source)
    source.kill()
    source.restart()
    expect(yield* pauseAt(source)).toBe(false)
    branchTo("preview")
    expect([yield* pauseAt(source), yield* pauseAt(source)]).toEqual(["system", false])
  })

  story(
    "pauses on a clone of a server that tells no timeline, and not at a new address or after a failover",
    function*() {
      const source = yield* blank
      hideTimeline(source)
      const name = yield* address(source.port)
      yield* pauseAt(name)
      const clone = yield* serverOf({ copyOf: source })
      expect([yield* pauseAt(clone), yield* pauseAt(clone)]).toEqual(["address", false])
      expect(yield* pauseAt(source)).toBe(false)
      name.leadTo((yield* serverOf({ copyOf: source })).port)
      expect(yield* pauseAt(name)).toBe(false)
    }
  )

  story("continues where 0.9.0 has recorded no address", function*() {
    const server = yield* blank
    hideTimeline(server)
    yield* pauseAt(server)
    psql(
      server,
      `UPDATE synod_actors.members SET value = convert_to(
      jsonb_set(convert_from(value, 'UTF8')::jsonb, '{addresses}', '[]')::text, 'UTF8') WHERE key = 'place'`
    )
    server.kill()
    server.restart()
    expect(yield* pauseAt(yield* address(server.port))).toBe(false)
  })

  story("pauses on a base backup that was promoted without having reached its primary", function*() {
    const source = yield* production
    psql(source, "ALTER SYSTEM SET primary_slot_name = 'absent'") // so the source refuses to stream
    const copy = yield* serverOf({ standbyOf: source })
    yield* until(copy, "pg_last_wal_receive_lsn() IS NOT NULL")
    psql(copy, "SELECT pg_promote()")
    expect(yield* pauseAt(copy)).toBe("timeline")
  })

  story("pauses on a copy at the address of its source, if the role can read the data directory", function*() {
    const source = yield* blank
    const name = yield* address(source.port)
    yield* pauseAt(name, "synod")
    name.leadTo((yield* serverOf({ copyOf: source })).port)
    expect(yield* pauseAt(name, "synod")).toBe("directory")
  })

  story("pauses after a recovery to a point in time, also at the address of its source", function*() {
    const source = yield* blank
    const name = yield* address(source.port)
    yield* pauseAt(name)
    const settings = ["recovery_target_name=before", "recovery_target_action=promote"]
    const recovered = yield* serverOf({ standbyOf: source, settings })
    psql(source, "SELECT pg_create_restore_point('before'), pg_switch_wal()")
    yield* until(recovered, "NOT pg_is_in_recovery()")
    name.leadTo(recovered.port)
    expect(yield* pauseAt(name)).toBe("timeline")
  })

  story("pauses on a server that has only replayed an archive, also with commits from after its start", function*() {
    const source = yield* production
    const archive = join(psql(source, "SHOW data_directory"), "pg_wal")
    psql(source, `ALTER SYSTEM SET restore_command = 'cp ${archive}/%f %p'; ALTER SYSTEM SET wal_keep_size = '1GB'`)
    psql(source, "SELECT pg_reload_conf()")
    const copy = yield* serverOf({
      standbyOf: source,
      settings: ["primary_conninfo=", "wal_retrieve_retry_interval=100"]
    })
    psql(source, "CREATE TABLE later (); SELECT pg_switch_wal()")
    yield* until(copy, "pg_last_xact_replay_timestamp() > pg_postmaster_start_time()")
    psql(copy, "SELECT pg_promote()")
    expect(yield* pauseAt(copy)).toBe("timeline")
  })

  story("continues on a promoted standby at a new address, although no node has run meanwhile", function*() {
    const source = yield* production
    const standby = yield* serverOf({ standbyOf: source })
    psql(source, "CHECKPOINT") // an idle primary sends no commit
    yield* until(standby, `pg_last_wal_receive_lsn() >= '${psql(source, "SELECT pg_current_wal_flush_lsn()")}'`)
    psql(standby, "SELECT pg_promote()")
    expect(yield* pauseAt(standby, "synod")).toBe(false)
    standby.kill()
    standby.restart()
    expect(yield* pauseAt(standby, "synod")).toBe(false)
  })

  story("continues on a promoted standby whose primary has just switched its WAL file", function*() {
    const source = yield* production
    const standby = yield* serverOf({ standbyOf: source })
    psql(source, "CREATE TABLE later (); SELECT pg_switch_wal()")
    const end = psql(source, "SELECT pg_current_wal_flush_lsn()")
    yield* until(standby, `pg_last_wal_replay_lsn() >= '${end}'`)
    source.kill()
    psql(standby, "SELECT pg_promote()")
    source.restart()
    expect(yield* pauseAt(standby)).toBe(false)
  })

  story("continues after a clean move, although a backend has crashed while a node ran", function*() {
    const server = yield* blank
    const reset = "(SELECT stats_reset FROM pg_stat_archiver)"
    const crash = Effect.suspend(() => {
      const before = psql(server, `SELECT ${reset}`)
      process.kill(Number(psql(server, "SELECT pid FROM pg_stat_activity WHERE usename = 'bank' LIMIT 1")), "SIGKILL")
      const hasHeartbeat = `${reset} > '${before}' AND pg_stat_get_tuples_updated('synod_actors.members'::regclass) > 0`
      return Effect.orDie(Effect.retry(Effect.sandbox(until(server, hasHeartbeat)), Schedule.spaced(100)))
    })
    yield* pauseAt(server, "bank", crash)
    yield* restartCleanly(server)
    expect(yield* pauseAt(yield* address(server.port))).toBe(false)
  })

  story("continues after a crash, at a new address, and after a restart at a new address", function*() {
    const server = yield* production
    server.kill()
    server.restart()
    expect([yield* pauseAt(server), yield* pauseAt(yield* address(server.port))]).toEqual([false, false])

    const started = psql(server, "SELECT pg_postmaster_start_time()")
    yield* restartCleanly(server)
    expect(psql(server, "SELECT pg_postmaster_start_time()")).not.toBe(started)
    expect(yield* pauseAt(yield* address(server.port))).toBe(false)
  })

  story("repeats no fencing token after recover, which refuses a slow clock", function*() {
    const [source, recovered] = [yield* blank, yield* blank]
    const services = Layer.mergeAll(
      ActorNode.layer([Account], { partitions: 2, timeout: "1 minute" }),
      DistributedLock.layer(),
      KeyValue.layer
    )
    const tokensAt = (server: Server) =>
      Effect.gen(function*() {
        yield* ask(Account, "ann", new Balance())
        const lock = yield* DistributedLock.withLock("x")(({ token }) => Effect.succeed(token))
        const { revision } = yield* KeyValue.transact({ success: [{ _tag: "Put", key: "x", value: "y" }] })
        return { lock, revision }
      }).pipe(Effect.provide(on(services, { id: "a", postgresUrl: urlOf(server), listen: "127.0.0.1:0" })))
    yield* tokensAt(source)
    psql(recovered, run("pg_dump", [urlOf(source, "synod")]))
    const lost = yield* tokensAt(source)

    const recover = recoverDatabase({ _tag: "Postgres", url: Redacted.make(urlOf(recovered)) })
    expect((yield* Effect.flip(Effect.provide(recover, slowClock))).message).toContain("clock")
    yield* recover
    const [first, second] = [yield* tokensAt(recovered), yield* tokensAt(recovered)]
    expect([first.lock > lost.lock, first.revision > lost.revision]).toEqual([true, true])
    expect([second.lock > first.lock, second.revision]).toEqual([true, first.revision + 1])
  })

  story("repeats no fencing token without durable actors, in a dump or after recover", function*() {
    const [source, copy] = [yield* blank, yield* blank]
    const node = (server: Server) => on(DistributedLock.layer(), { postgresUrl: urlOf(server), listen: "127.0.0.1:0" })
    const token = DistributedLock.withLock("x")(({ token }) => Effect.succeed(token))
    const tokenAt = (server: Server) => Effect.provide(token, node(server))
    yield* tokenAt(source)
    psql(copy, run("pg_dump", [urlOf(source, "synod")]))
    const lost = yield* tokenAt(source)
    expect([lost < 2n ** 53n, (yield* tokenAt(copy)) > 2n ** 53n]).toEqual([true, true])

    const recover = recoverDatabase({ _tag: "Postgres", url: Redacted.make(urlOf(source)) })
    const refusal = yield* Effect.provide(Effect.andThen(token, Effect.flip(recover)), node(source))
    expect(refusal.message).toContain("nodes are running")
    expect([yield* recover, (yield* tokenAt(source)) > 2n ** 53n]).toEqual([false, true])
  })

  story("lets a node keep its lock while a later one makes the tokens of a copy jump", function*() {
    const [source, copy] = [yield* production, yield* blank]
    psql(copy, run("pg_dump", [urlOf(source, "synod")]))
    const services = Layer.merge(ActorNode.layer([Account], { timeout: "1 minute" }), DistributedLock.layer())
    const nodeOf = (id: string) =>
      Effect.map(
        Layer.build(on(services, { id, postgresUrl: urlOf(copy), listen: "127.0.0.1:0" })),
        (context) => Effect.provide(context)
      )
    const tokenOf = (name: string) => DistributedLock.withLock(name)(({ token }) => Effect.succeed(token))
    const a = yield* nodeOf("a")
    const [entered, released] = [yield* Deferred.make<bigint>(), yield* Deferred.make<void>()]
    const hold = DistributedLock.withLock("x")(({ token }) =>
      Effect.andThen(Deferred.succeed(entered, token), Deferred.await(released))
    )
    const holder = yield* Effect.forkChild(a(hold))
    const held = yield* Deferred.await(entered)
    const b = yield* nodeOf("b")
    expect((yield* b(tokenOf("y"))) > 1_000n * held).toBe(true)
    const waiter = yield* Effect.forkChild(b(tokenOf("x")))
    yield* Effect.andThen(Deferred.succeed(released, undefined), Fiber.join(holder))
    const next = yield* Fiber.join(waiter)
    expect([next > held, (yield* a(tokenOf("x"))) > next]).toEqual([true, true])
  })

  story("refuses a server that can lose commits, unless that is allowed", function*() {
    const server = yield* blank
    const login = (username: string) => ({ host: server.host, port: server.port, database: "postgres", username })
    psql(server, "ALTER ROLE bank SET synod.may_lose_commits = off")
    for (const user of ["store", "log", "participant"] as const) {
      expect(yield* startOf(withClient(user, login("bank")))).toMatch(/fsync = off.*synod.may_lose_commits/)
    }
    const url = Redacted.make(`${urlOf(server)}?options=-c%20synod.may_lose_commits%3Don`)
    expect(yield* startOf(storeOf({ url }))).toBe("started")

    const durable = yield* serverOf({ fsync: true })
    psql(durable, "CREATE ROLE bank LOGIN; REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC")
    expect(yield* startOf(storeOf({ url: Redacted.make(urlOf(durable)) }))).toContain("does not tell its timeline")
    psql(durable, "ALTER FUNCTION pg_control_system RENAME TO absent; GRANT CREATE ON DATABASE postgres TO bank")
    expect(yield* startOf(storeOf({ url: Redacted.make(urlOf(durable)) }))).toBe("started")
  })

  it("names sslmode=disable if the rules of the server refuse a login with TLS", () => {
    const refused = (how: string) => {
      const error = new Error(`no pg_hba.conf entry for host "127.0.0.1", user "bank", database "bank", ${how}`)
      return refusalOf(Object.assign(error, { code: "28000" }), "PostgresActorStore")!.detail.includes(
        "sslmode=disable"
      )
    }
    expect(["SSL encryption", "SSL on", "no encryption", "SSL off"].map(refused)).toEqual([true, true, false, false])
  })
})
