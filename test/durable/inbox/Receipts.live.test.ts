/** Background work changes a table of a real PostgreSQL server exactly once. */
import { Context, Effect, Layer, Schedule, Schema, Stream } from "effect"
import { WithTransaction } from "effect/cluster/ClusterSchema"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { Activity, Workflow } from "effect/workflow"
import { ActorStore, DurableActor, DurableActors, Task } from "synod"
import { withFiber } from "synod/actor/internal/fiber"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { exactlyOnceOn, sweep } from "synod/durable/inbox/internal/receipts"
import { receiptTableOf } from "synod/durable/inbox/internal/ReceiptTable"
import { runningIn } from "synod/durable/inbox/internal/work"
import * as SqlInbox from "synod/durable/SqlInbox"
import { describe, expect, it, onTestFinished } from "vitest"
import { binaries } from "../../../benchmarks/suites/commit/postgres.js"
import { call, deadLetters, notes, puppet, work } from "../actors/stage.js"
import { body, capturing, declare, finish, Job, signal, start, stateOf, wait } from "../workflows/office.js"
import { databases, increment, transaction, until, withSql } from "./live.js"

const count = SqlInbox.once("count", increment)

/** Makes the change "count" as another attempt of the running work would. */
const asRival = (change) =>
  withSql((sql) =>
    withFiber((fiber) => exactlyOnceOn(receiptTableOf(sql), runningIn(fiber), "count", Effect.as(change, "")))
  )
const statement = (text) => withSql((sql) => sql.unsafe(text))
const add = (name, n) => Effect.orDie(SqlInbox.once(name, statement(`UPDATE counter SET n = n + ${n}`)))
const step = (name, execute, options = {}) =>
  Activity.make({ name, success: Schema.String, error: Schema.String, execute: Effect.as(execute, name), ...options })

/** Fails the first `times` runs. */
const flaky = (times) => {
  let left = times
  return Effect.suspend(() => left-- > 0 ? Effect.fail("flaky") : Effect.void)
}

/** An effect that waits until the test opens it. */
const gate = () => {
  const state = { waiting: 0, open: () => {} }
  const opened = new Promise<void>((resolve) => state.open = resolve)
  return Object.assign(state, { pass: Effect.promise(() => (state.waiting++, opened)) })
}

const sweepNow = withSql((sql) =>
  Effect.flatMap(DurableActors.DurableActors, ({ env }) => sweep(env, receiptTableOf(sql)))
)

/** Lets the time until the next review pass. */
const review = Effect.andThen(statement("UPDATE synod_inbox.receipts SET review_at = now()"), sweepNow)

const workerOf = (job, options = {}) =>
  puppet("Worker", {
    begin: (self) => self.run(work("job"), { name: "job" }),
    cancel: (self) => self.cancelJob("job"),
    job: () => Effect.as(job, "done"),
    direct: () => count
  }, options)

const only = (effect) =>
  body(function*() {
    return yield* step("ship", effect)
  }, capturing(Job))

const valueOf = (text) => Effect.map(statement(`SELECT ${text} AS value`), ([{ value }]) => value)

const transactional = { annotations: Context.make(WithTransaction, true) }

const all = [ActorWorkflows.engine(), ActorQueues.store(), SqlInbox.actor()]

describe.skipIf(binaries() === undefined)("a receipt", () => {
  const open = databases()

  it("lets a job change a table once through its attempts, its dead letter and its retry, and then goes", async () => {
    const { counter, host, rows } = await open()
    const failing = SqlInbox.once("undone", Effect.andThen(increment, Effect.fail("refused")))
    const job = Effect.all([count, Effect.flip(failing), flaky(2)])
    const Worker = workerOf(job, { jobOptions: { Work: { retry: Schedule.recurs(1) } } })
    const run = host([Worker, ...all])
    await run(call(Worker, "ann", "begin"))
    await until(async () => expect(await run(deadLetters)).toHaveLength(1))
    await run(review)
    expect([await counter(), await rows("receipts")]).toEqual([1, 1])
    await run(Effect.flatMap(deadLetters, ([{ key }]) => DurableActors.resend(key)))
    await until(async () => expect(await run(notes(Worker, "ann"))).toEqual(["done"]))
    await run(review)
    expect([await counter(), await rows("receipts")]).toEqual([1, 0])
    await run(call(Worker, "ann", "begin"))
    await until(async () => expect(await counter()).toBe(2))
  })

  it("lasts while its task awaits a retry as a row, and goes with the task", async () => {
    const { counter, host, rows } = await open()
    const Count = Task.make("Count", { payload: {}, retry: Schedule.spaced("1 hour") })
    const run = host([Count.on(() => Effect.andThen(count, Effect.fail("down"))), ...all])
    await run(Task.add(Count, {}, { key: "k" }))
    const jobs = Effect.map(DurableActors.DurableActors, (node) => node.figures().jobs)
    await until(async () => expect([await counter(), await run(jobs)]).toEqual([1, 0]))
    await run(Task.describe(Count, { key: "k" }))
    await run(review)
    expect(await rows("receipts")).toBe(1)
    await run(Task.cancel(Count, { key: "k" }))
    await run(review)
    expect(await rows("receipts")).toBe(0)
  })

  it("stops an attempt that continues after its job has ended and its receipt is deleted", async () => {
    const { counter, host, rows } = await open()
    const late = gate()
    let outcome
    const again = Effect.map(Effect.exit(count), (exit) => outcome = exit._tag)
    const Worker = workerOf(Effect.uninterruptible(Effect.all([count, late.pass, again])))
    const run = host([Worker, ...all])
    await run(call(Worker, "ann", "begin"))
    await until(() => expect(late.waiting).toBe(1))
    await run(review)
    expect(await rows("receipts")).toBe(1)
    await run(call(Worker, "ann", "cancel"))
    await run(review)
    expect(await rows("receipts")).toBe(0)
    late.open()
    await until(() => expect(outcome).toBe("Failure"))
    expect(await counter()).toBe(1)
  })

  it("repeats a transaction whose connection is lost, also if the change turns errors into defects", async () => {
    const { client, counter, host } = await open()
    const cut = gate()
    const run = host(all, only(SqlInbox.once("count", Effect.orDie(Effect.all([increment, cut.pass, increment])))))
    await run(start())
    await until(() => expect(cut.waiting).toBe(1))
    await client.query(
      "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE state = 'idle in transaction'"
    )
    cut.open()
    expect(await run(finish())).toBe("ship")
    expect([cut.waiting, await counter()]).toEqual([2, 2])
  })

  it("repeats the loser of a deadlock", async () => {
    const { client, host } = await open()
    await client.query("CREATE TABLE stock AS SELECT generate_series(1, 2) AS id, 0 AS n")
    const both = gate()
    const take = (id) => statement(`UPDATE stock SET n = n + 1 WHERE id = ${id}`)
    const run = host(
      all,
      body(function*(id) {
        const change = id === "a" ? [take(1), both.pass, take(2)] : [take(2), both.pass, take(1)]
        return yield* step("ship", Effect.orDie(SqlInbox.once("ship", Effect.all(change))))
      })
    )
    const results = Promise.all([run(finish("a")), run(finish("b"))])
    await until(() => expect(both.waiting).toBe(2))
    both.open()
    expect(await results).toEqual(["ship", "ship"])
    expect((await client.query("SELECT n FROM stock")).rows).toEqual([{ n: 2 }, { n: 2 }])
  })

  it("repeats a transaction whose own statement has timed out", async () => {
    const { client, counter, host, logged } = await open()
    await client.query(`ALTER DATABASE ${client.database} SET statement_timeout = 500`)
    const run = host(all, only(count))
    await client.query("BEGIN; LOCK synod_inbox.receipts")
    const result = run(finish())
    await until(() => expect(logged(/is repeated.*statement timeout/)).toHaveLength(1))
    await client.query("COMMIT")
    expect([await result, await counter()]).toEqual(["ship", 1])
  })

  it("holds no connection while another attempt is open, and limits how long that may be idle", async () => {
    const { client, counter, host, logged } = await open()
    const frozen = gate()
    const limits = []
    const show = statement("SELECT current_setting('idle_in_transaction_session_timeout') AS value")
    const noteLimit = Effect.map(show, ([{ value }]) => limits.push(value))
    const attempt = asRival(Effect.all([increment, noteLimit, frozen.pass]))
    const run = host(all, only(Effect.all([attempt, attempt], { concurrency: 2 })), { maxConnections: 4 })
    const result = run(finish())
    await until(() => expect(logged(/another attempt at the same work is still open/)).toHaveLength(1))
    await until(() => expect(limits).toHaveLength(1))
    await run(noteLimit)
    frozen.open()
    expect([await result, await counter(), limits]).toEqual(["ship", 1, ["30s", "0"]])

    await client.query(`ALTER DATABASE ${client.database} SET idle_in_transaction_session_timeout = '5min'`)
    await host(all, only(attempt))(finish())
    expect(limits.at(-1)).toBe("5min")
  })

  it("waits for a store that fails, also inside a transaction of the application", async () => {
    const { counter, sql, start: launch } = await open()
    let failures = 0
    const failing = Effect.map(ActorStore.ActorStore, (store) => {
      const get = (rows) => Effect.suspend(() => failures-- > 0 ? Effect.never : store.get(rows))
      return new Proxy(store, { get: (target, key) => key === "get" ? get : target[key] })
    })
    const store = Layer.provide(Layer.effect(ActorStore.ActorStore, failing), ActorStore.layerMemory)
    const run = launch(
      only(Effect.orDie(transaction(Effect.sync(() => failures = 1), count))).pipe(
        Layer.provideMerge(DurableActors.layer(all, { timeout: "1 minute", lostAfter: "1 minute" })),
        Layer.provideMerge(Layer.merge(store, sql()))
      )
    )
    expect([await run(finish()), await counter()]).toEqual(["ship", 1])
  })

  it("lets a retry around several activities make a successful change again", async () => {
    const { counter, host } = await open()
    const charge = Effect.tapError(step("charge", flaky(1)), () => step("release", add("release", -1)))
    const run = host(
      all,
      body(function*() {
        return yield* Activity.retry(Effect.andThen(step("reserve", add("reserve", 1)), charge), { times: 1 })
      })
    )
    expect([await run(finish()), await counter()]).toEqual(["charge", 1])
  })

  it("refuses a retry around a loop under one name, whose elements could get each other's receipts", async () => {
    const { counter, host } = await open()
    const loop = Effect.replicateEffect(step("reserve", add("reserve", 1)), 2)
    const run = host(all, Job.toLayer(() => Effect.as(Effect.retry(loop, { times: 1 }), "done")))
    await run(start())
    await until(async () => expect((await run(stateOf())).detail).toMatch(/is used several times inside a retry/))
    expect(await counter()).toBe(1)
  })

  it("gives each compensation names of its own, and is refused around an activity", async () => {
    const { counter, host } = await open()
    const run = host(
      all,
      body(function*(id) {
        if (id === "nested") return yield* step("outer", SqlInbox.once("outer", step("inner", Effect.orDie(increment))))
        yield* Workflow.withCompensation(step("stock", Effect.void), () => add("undo", 1))
        yield* Workflow.withCompensation(step("credit", Effect.void), () => add("undo", 100))
        return yield* step("charge", flaky(1))
      }, capturing(Job))
    )
    expect(await run(finish("nested"))).toMatch(/the activity inner is inside SqlInbox.once/)
    expect(await counter()).toBe(0)
    await run(finish())
    expect([(await run(stateOf())).needsAttention === true, await counter()]).toEqual([false, 101])
  })

  it("does not mistake the item of a new store for that of an old one", async () => {
    const { counter, host } = await open()
    for (const run of [host(all), host(all)]) {
      const queue = await run(PersistedQueue.make({ name: "mail", schema: Schema.String }))
      await run(Effect.andThen(queue.offer("hello", { id: "a" }), queue.take(() => count)))
    }
    expect(await counter()).toBe(2)
  })

  it("does not report success for a transaction that a caught error has aborted", async () => {
    const { counter, host } = await open()
    const broken = Effect.andThen(increment, Effect.ignore(withSql((sql) => sql`SELECT 1 / 0`)))
    const run = host(all, only(SqlInbox.once("count", broken)))
    expect(await run(finish())).toMatch(/^died/)
    expect(await counter()).toBe(0)
  })

  it("lasts through the retries of an activity, and until its execution has completed", async () => {
    const { counter, host, rows } = await open()
    const ship = step("ship", Effect.andThen(count, flaky(2)))
    const run = host(
      all,
      body(function*() {
        yield* Activity.retry(ship, { times: 2 })
        yield* step("bill", count)
        return yield* wait("delivered")
      })
    )
    await run(start())
    await until(async () => expect(await run(stateOf())).toMatchObject({ status: "waiting" }))
    await run(review)
    expect([await counter(), await rows("receipts")]).toEqual([2, 2])
    await run(Effect.andThen(signal("delivered"), finish()))
    await run(review)
    expect(await rows("receipts")).toBe(0)
  })

  it("lets a restart change the table again only for what was undone, and so does a reused id", async () => {
    const { counter, host } = await open()
    const charge = step("charge", flaky(2))
    const run = host(
      all,
      body(function*() {
        yield* Workflow.withCompensation(step("reserve", add("add", 100)), () => add("add", -100))
        yield* step("count", add("add", 1))
        return yield* charge
      })
    )
    const restart = Effect.gen(function*() {
      const { revision } = yield* ActorWorkflows.previewRestart(Job, "a", { undone: ["reserve"] })
      yield* ActorWorkflows.restart(Job, "a", { undone: ["reserve"], revision })
      return yield* finish()
    })
    expect(await run(finish())).toBe("failed: flaky")
    await run(review)
    expect([await run(restart), await counter()]).toEqual(["failed: flaky", 1])
    expect([await run(restart), await counter()]).toEqual(["charge", 101])
    const id = `Job/${await run(Job.executionId({ id: "a" }))}`
    await run(Effect.flatMap(DurableActor.ref(all[0], id), DurableActors.purge))
    await until(async () => expect(await run(stateOf())).toBeUndefined())
    expect([await run(finish()), await counter()]).toEqual(["charge", 202])
  })

  it("lets the worker of a queue change a table once for each item", async () => {
    const { counter, host, rows } = await open()
    const run = host(all)
    const queue = await run(PersistedQueue.make({ name: "mail", schema: Schema.String }))
    await run(queue.offer("hello", { id: "a" }))
    await run(Effect.flip(queue.take(() => Effect.andThen(count, Effect.fail("flaky")))))
    await run(review)
    expect([await counter(), await rows("receipts")]).toEqual([1, 1])
    await run(queue.take(() => count))
    await run(review)
    expect([await counter(), await rows("receipts")]).toEqual([1, 0])
    await run(Effect.andThen(queue.offer("hello", { id: "b" }), queue.take(() => count)))
    expect(await counter()).toBe(2)
  })

  it("refuses a name that an attempt has committed, and takes one again that was rolled back", async () => {
    const { counter, host } = await open()
    const [inner, outer] = [flaky(1), flaky(1)]
    const changes = {
      loop: Effect.all([count, count]),
      concurrent: Effect.all([count, count], { concurrency: 2 }),
      retried: Effect.retry(SqlInbox.once("count", Effect.andThen(increment, inner)), { times: 1 }),
      nested: Effect.retry(transaction(count, outer), { times: 1 })
    }
    const run = host(
      all,
      body(function*(id) {
        return yield* step("ship", Effect.catchCause(changes[id], (cause) => Effect.fail(String(cause))))
      })
    )
    const refusal = expect.stringMatching(/is used twice.*Give each change its own name/)
    expect(await run(Effect.forEach(Object.keys(changes), (id) => finish(id)))).toEqual([
      refusal,
      refusal,
      "ship",
      "ship"
    ])
    expect(await counter()).toBe(4)
  })

  it.each(["read committed", "serializable"])(
    "makes no change of a task whose cancellation has committed, at %s",
    async (isolation) => {
      const { counter, host } = await open()
      const begun = gate()
      const Ship = Task.make("Ship", { payload: {} })
      let ends = 0
      const change = Effect.andThen(begun.pass, SqlInbox.once("ship", increment, { isolation }))
      const ship = Effect.uninterruptible(Effect.ensuring(change, Effect.sync(() => ends++)))
      const run = host([Ship.on(() => ship), SqlInbox.actor({ pollInterval: "1 hour" })])
      await run(Effect.forEach(["kept", "cancelled"], (key) => Task.add(Ship, {}, { key, serialKey: key })))
      await until(() => expect(begun.waiting).toBe(2))
      await run(SqlInbox.cancelTask(Ship, { key: "other", serialKey: "kept" }))
      await run(SqlInbox.cancelTask(Ship, { key: "cancelled", serialKey: "cancelled" }))
      begun.open()
      await until(() => expect(ends).toBe(2))
      expect(await counter()).toBe(1)
    }
  )

  it("is refused in a handler and without the inbox", async () => {
    const { counter, host, logged } = await open()
    const Worker = workerOf(count)
    const run = host([Worker, ...all])
    await expect(run(call(Worker, "ann", "direct"))).rejects.toThrow(/works only in a job/)
    await host([Worker])(call(Worker, "ann", "begin"))
    await until(() => expect(logged(/needs SqlInbox\.actor\(\)/)).not.toEqual([]))
    expect(await counter()).toBe(0)
  })

  it.each([[3, 1], [4, 2], [undefined, 5]])(
    "leaves the application its part of a pool of %s",
    async (maxConnections, share) => {
      const { client, host } = await open()
      const ids = Array.from({ length: 30 }, (_, n) => `${n}`)
      const inside = []
      const first = gate()
      let asked = 0
      let holding = 0
      const change = Effect.acquireUseRelease(
        Effect.sync(() => inside.push(++holding)),
        () => Effect.andThen(first.pass, increment),
        () => Effect.sync(() => holding--)
      )
      const ask = Effect.suspend(() => (asked++, Effect.orDie(SqlInbox.once("count", change))))
      const run = host(all, only(ask), { maxConnections })
      const results = Promise.all(ids.map((id) => run(finish(id))))
      // the first ones are slow, which brings the spare permit
      await until(() => expect([asked, first.waiting]).toEqual([ids.length, share + 1]))
      expect(await run(valueOf("'answered'"))).toBe("answered")
      const { rows } = await client.query("SELECT FROM pg_stat_activity WHERE state = 'idle in transaction'")
      expect(rows).toHaveLength(share + 1)
      first.open()
      expect(await results).toEqual(ids.map(() => "ship"))
      expect(inside.slice(-10).filter((count) => count > share)).toEqual([])
    }
  )

  it.each([
    ["statements", (sql, text) => sql.unsafe(text)],
    ["tagged statements", (sql, text) => sql`${sql.literal(text)}`.values],
    ["statements without transforms", (sql, text) => sql.withoutTransforms().unsafe(text)],
    [
      "reserved connections",
      (sql, text) => Effect.scoped(Effect.flatMap(sql.reserve, (one) => one.executeRaw(text, [])))
    ],
    ["streams", (sql, text) => Stream.runDrain(sql.unsafe(text).stream)],
    ["transactions", (sql, text) => sql.withTransaction(Effect.andThen(sql`SELECT 1`, sql.unsafe(text)))]
  ])("leaves the application its part of the pool during plain %s of jobs", async (_, runOn) => {
    const { client, counter, host } = await open()
    let asked = 0
    const job = Effect.suspend(() => (asked++, Effect.orDie(runOn(kept, "UPDATE counter SET n = n + 1"))))
    const Worker = workerOf(job)
    const run = host([Worker, ...all], undefined, { maxConnections: 4 })
    const kept = await run(withSql(Effect.succeed))
    await client.query("BEGIN; LOCK counter")
    onTestFinished(async () => void await client.query("ROLLBACK"))
    await Promise.all(Array.from({ length: 20 }, (_, n) => run(call(Worker, `${n}`, "begin"))))
    const blocked = async () => (await client.query("SELECT FROM pg_locks WHERE NOT granted")).rows.length
    // two permits, and the spare one
    await until(async () => expect([asked, await blocked()]).toEqual([20, 3]))
    expect(await run(valueOf("'answered'"))).toBe("answered")
    await client.query("COMMIT")
    await until(async () => expect(await counter()).toBe(20))
  })

  it("rolls back a statement that a job has made before its transaction, and keeps the names of the client", async () => {
    const { counter, host } = await open()
    const seen = []
    const job = withSql((sql) =>
      Effect.gen(function*() {
        const update = sql`UPDATE counter SET n = n + 1`
        yield* Effect.ignore(sql.withTransaction(Effect.andThen(update, Effect.fail("declined"))))
        const select = sql`SELECT 1 AS ${sql("one")}`
        yield* Stream.runForEach(
          select.stream,
          () => Effect.map(select, (rows) => rows.forEach((row) => seen.push(row)))
        )
      })
    )
    const Worker = workerOf(Effect.orDie(job))
    const names = { transformQueryNames: (name) => `${name}_in`, transformResultNames: (name) => `${name}_out` }
    await host([Worker], undefined, { maxConnections: 2, ...names })(call(Worker, "ann", "begin"))
    await until(() => expect(seen).toEqual([{ one_in_out: 1 }]))
    expect(await counter()).toBe(0)
  })

  it("needs no second permit inside a transaction, and holds none between two tries", async () => {
    const { client, counter, host, logged } = await open()
    await client.query("CREATE TABLE closed AS SELECT true AS yes")
    const conflict = statement(
      "DO $$ BEGIN IF EXISTS (SELECT FROM closed) THEN RAISE serialization_failure; END IF; END $$"
    )
    const opening = Effect.andThen(count, statement("DELETE FROM closed"))
    const run = host(
      all,
      body(function*(id) {
        return yield* step("ship", Effect.orDie(SqlInbox.once("ship", id === "a" ? conflict : opening)))
      }),
      { maxConnections: 2 }
    )
    const result = run(finish("a"))
    await until(() => expect(logged(/is repeated/)).toHaveLength(1))
    expect([await run(finish("b")), await result, await counter()]).toEqual(["ship", "ship", 1])
  })

  it.each(["repeatable read", "serializable"])(
    "applies racing attempts once if the default level is %s",
    async (level) => {
      const { client, counter, host, logged, rows } = await open()
      await client.query(`ALTER DATABASE ${client.database} SET default_transaction_isolation = '${level}'`)
      await client.query("CREATE PUBLICATION everything FOR ALL TABLES; ALTER TABLE counter REPLICA IDENTITY FULL")
      // an insert of a receipt stops here with its snapshot, while `held` is locked. A commit frees its locks one by one
      await client.query(`CREATE TABLE held (); CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql
        AS $$ DECLARE holder int := (SELECT min(pid) FROM pg_locks WHERE relation = 'held'::regclass AND granted);
        BEGIN LOCK held IN ACCESS SHARE MODE;
        WHILE EXISTS (SELECT FROM pg_locks WHERE pid = holder AND locktype = 'advisory') LOOP END LOOP; RETURN NULL; END $$;
      CREATE TRIGGER hold BEFORE INSERT ON synod_inbox.receipts FOR EACH STATEMENT EXECUTE FUNCTION hold()`)
      const [winner, loser] = [gate(), gate()]
      const winning = asRival(Effect.all([statement("LOCK held"), increment, winner.pass]))
      const run = host(all, only(Effect.all([winning, Effect.andThen(loser.pass, count)], { concurrency: 2 })))
      const result = run(finish())
      await until(() => expect(winner.waiting).toBe(1))
      loser.open()
      const waiting = "SELECT FROM pg_locks WHERE NOT granted AND relation = 'held'::regclass"
      await until(async () => expect((await client.query(waiting)).rowCount).toBe(1))
      winner.open()
      expect([await result, await counter()]).toEqual(["ship", 1])
      expect(logged(/is repeated: could not serialize/)).toHaveLength(1)

      // another sweep changes the receipt after this one has read it
      await client.query("UPDATE synod_inbox.receipts SET review_at = now()")
      await client.query("BEGIN; UPDATE synod_inbox.receipts SET review_at = now()")
      const swept = run(sweepNow)
      await until(async () =>
        expect((await client.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount).not.toBe(0)
      )
      await client.query("COMMIT")
      await swept
      expect(await rows("receipts")).toBe(0)
    }
  )

  it("gives a change the isolation level that it asks for, and explains each other way", async () => {
    const { host, logged } = await open()
    const levels = []
    const note = Effect.map(valueOf("current_setting('transaction_isolation')"), (level) => levels.push(level))
    const serializable = SqlInbox.once("book", note, { isolation: "serializable" })
    const changes = {
      chosen: Effect.andThen(serializable, SqlInbox.once("plain", note)),
      late: SqlInbox.once("book", statement("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")),
      nested: transaction(serializable),
      unknown: SqlInbox.once("book", note, { isolation: "serializable; COMMIT" })
    }
    const run = host(
      all,
      body(function*(id) {
        return yield* step("book", Effect.mapError(changes[id], ({ _tag }) => _tag))
      }, capturing(Job))
    )
    expect(await run(finish("chosen"))).toBe("book")
    expect(await run(finish("late"))).toBe("failed: SqlError")
    expect(logged(/Pass the level as in SqlInbox.once/)).toHaveLength(1)
    expect(await run(finish("nested"))).toMatch(/^died: .*outside of other transactions/)
    expect(await run(finish("unknown"))).toMatch(/^died: isolation must be one of/)
    expect(levels).toEqual(["serializable", "read committed"])
  })

  it("lets serializable changes that share no row commit at their first try", async () => {
    const { host, logged } = await open()
    const both = gate()
    const run = host(all, only(SqlInbox.once("book", both.pass, { isolation: "serializable" })))
    const results = Promise.all([run(finish("a")), run(finish("b"))])
    await until(() => expect(both.waiting).toBe(2))
    both.open()
    expect([await results, logged(/is repeated/)]).toEqual([["ship", "ship"], []])
  })

  it.each(["once", "WithTransaction"])(
    "lets %s take a role, and keeps it until the commit",
    async (way) => {
      const { client, counter, host } = await open()
      const role = `tenant_${client.database}`
      await client.query(`CREATE ROLE ${role}; GRANT ALL ON counter TO ${role};
      CREATE FUNCTION check_role() RETURNS trigger LANGUAGE plpgsql
        AS $$ BEGIN ASSERT current_user = '${role}'; RETURN NULL; END $$;
      CREATE CONSTRAINT TRIGGER check_role AFTER UPDATE ON counter INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION check_role()`)
      const options = way === "once" ? {} : transactional
      const run = host(
        all,
        body(function*(id) {
          const last = id === "caught" ? Effect.ignore(statement("SELECT 1 / 0")) : Effect.void
          const change = Effect.orDie(Effect.all([statement(`SET LOCAL ROLE ${role}`), increment, last]))
          return yield* step("ship", way === "once" ? SqlInbox.once("ship", change) : change, options)
        }, capturing(Job))
      )
      expect(await run(finish())).toBe("ship")
      expect(await run(finish("caught"))).toMatch(/^died/)
      expect(await counter()).toBe(1)
      const { rows } = await client.query("SELECT result FROM synod_inbox.receipts")
      expect(rows).toEqual([{ result: way === "once" ? "" : expect.stringContaining("ship") }])
    }
  )

  it("stores the result of an activity with `WithTransaction` beside its change", async () => {
    const { counter, host, logged } = await open()
    const { annotations } = transactional
    let runs = 0
    const next = Effect.map(increment, () => `run ${++runs}`)
    const first = flaky(1)
    const ship = Activity.make({
      name: "ship",
      success: Schema.String,
      error: Schema.String,
      execute: Effect.tap(Effect.orDie(next), first),
      annotations
    })
    const results = []
    const last = flaky(1)
    const run = host(
      all,
      body(function*() {
        results.push(yield* Activity.retry(ship, { times: 1 }))
        return yield* step("charge", last)
      })
    )
    expect([await run(finish()), await counter()]).toEqual(["failed: flaky", 1])
    const options = { from: "ship", undone: [] }
    const { revision } = await run(ActorWorkflows.previewRestart(Job, "a", options))
    await run(ActorWorkflows.restart(Job, "a", { ...options, revision }))
    expect([await run(finish()), await counter()]).toEqual(["charge", 1])
    expect([runs, new Set(results)]).toEqual([2, new Set(["run 2"])])
    expect(logged(/transaction/i)).toEqual([])

    const without = host(
      [ActorWorkflows.engine()],
      body(function*() {
        return yield* ship
      })
    )
    await without(start())
    const detail = expect.stringContaining("Add SqlInbox.actor()")
    await until(async () => expect(await without(stateOf())).toMatchObject({ status: "blocked", detail }))
    expect(runs).toBe(2)
  })
})

describe.skipIf(binaries() === undefined)("a start from the inbox", () => {
  const open = databases()

  it("becomes a dead letter if its key has another payload, and only then", async () => {
    const { host, logged } = await open()
    const Order = declare("IgnoredOrder", { idempotencyKey: () => "one" })
    const id = "a\n\u202e"
    const run = host(
      all,
      body(function*() {
        return yield* wait("paid")
      }, Order)
    )
    const place = Effect.andThen(SqlInbox.start(Order, { id }), SqlInbox.flush)
    await run(Effect.all([place, place, signal("paid", "paid", id, Order), finish(id, Order), start(id, Order)]))
    await run(place)
    expect(logged(/start was refused/)).toEqual([])
    await run(Effect.andThen(SqlInbox.start(Order, { id: "other" }), SqlInbox.flush))
    expect(logged(/start was refused.*IgnoredOrder.*another payload/)).toHaveLength(1)
  })
})
