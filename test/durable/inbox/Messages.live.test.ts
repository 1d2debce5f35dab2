/** Messages, starts and signals in the transactions of a real PostgreSQL server. */
import { sql as drizzleSql } from "drizzle-orm"
import { drizzle } from "drizzle-orm/node-postgres"
import { Effect, Exit, Layer } from "effect"
import { DurableDeferred } from "effect/workflow"
import { ActorStore, DurableActor, DurableActors, Task } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as SqlInbox from "synod/durable/SqlInbox"
import { DurableActorTest, it as effectIt } from "synod/testing"
import { describe, expect, it } from "vitest"
import { binaries } from "../../../benchmarks/suites/commit/postgres.js"
import { call, deadLetters, message, notes, post, puppet, range, work } from "../actors/stage.js"
import { body, finish, interrupt, Job, poll, signal, signalOf, start, stateOf, wait } from "../workflows/office.js"
import { databases, increment, rolledBack, transaction, until, withSql } from "./live.js"

const Ledger = puppet("Ledger", {
  count: () => withSql((sql) => Effect.orDie(Effect.map(sql`SELECT n FROM counter`, ([{ n }]) => `${n}`))),
  trace: () => Effect.map(Effect.orDie(Effect.currentSpan), ({ traceId }) => traceId),
  send: (self) => self.send(Ledger, "ann", message("note sent")),
  relay: (_, script) => Effect.asVoid(call(Ledger, "ann", `${script} relayed`)),
  tell: () => post(Ledger, "ann", "note told")
})
const Later = Task.make("Later", { payload: {} })
const refused = /is refused inside a SQL transaction.*Move the call out/
const send = (words, id = "ann") => SqlInbox.send(Ledger, id, message(words))
const delivered = (id = "ann") => Effect.andThen(SqlInbox.flush, notes(Ledger, id))
const memory = ActorStore.layerMemoryWith({ partitions: 2 })
const types = [Ledger, ActorWorkflows.engine(), SqlInbox.actor()]

const approval = body(function*(id) {
  return `${id} ${yield* wait("approval")}`
})
const approve = (value) =>
  Effect.map(
    DurableDeferred.tokenFromPayload(signalOf("approval"), { workflow: Job, payload: { id: "a" } }),
    (token) => ({ token, exit: Exit.succeed(value) })
  )

describe.skipIf(binaries() === undefined)("the SQL inbox", () => {
  const open = databases()

  it("delivers the messages of a commit in order and after its writes, and none of a rollback", async () => {
    const { host, logged, rows } = await open()
    const run = host(types)
    await run(rolledBack(send("note lost")))
    await run(
      transaction(send("count"), increment, rolledBack(send("note lost")), ...range(300).map((n) => send(`note ${n}`)))
    )
    await until(async () => expect(await run(notes(Ledger, "ann"))).toEqual(["1", ...range(300).map(String)]))
    await until(async () => expect(await rows("messages")).toBe(0))
    expect(logged(/durable actors/)).toEqual([])
  })

  it("takes the rows of a process without a node, and keeps any id and text", async () => {
    const { host, sql, start } = await open()
    const id = "'); DROP TABLE counter; --\0\ud800"
    await start(sql())(send("note $1 \\ \" é", id))
    expect(await host(types)(delivered(id))).toEqual(["$1 \\ \" é"])
  })

  it("refuses the start of a second cluster, until an operator hands the inbox over", async () => {
    const { client, rows, sql, start } = await open()
    const lasting = Effect.map(ActorStore.ActorStore, (store) => ({ ...store, isExclusive: false }))
    const store = Layer.provide(Layer.effect(ActorStore.ActorStore, lasting), memory)
    const cluster = Layer.provideMerge(DurableActors.layer(types), Layer.merge(store, sql()))
    await start(sql())(
      Effect.provide(Effect.promise(() => until(async () => expect(await rows("owner")).toBe(1))), cluster)
    )

    await client.query("INSERT INTO synod_inbox.receipts (key, work, review_at) VALUES ('k', $1, now())", [
      JSON.stringify({ kind: "job", key: "of the first cluster" })
    ])
    await start(sql())(send("note waits"))
    const remedies = /belongs to another cluster.*SYNOD_INBOX_SCHEMA.*DELETE FROM synod_inbox.owner/
    await expect(start(cluster)(Effect.void)).rejects.toThrow(remedies)
    expect([await rows("messages"), await rows("receipts")]).toEqual([1, 1])

    await client.query("DELETE FROM synod_inbox.owner")
    const second = start(cluster)
    await until(async () =>
      expect([await second(notes(Ledger, "ann")), await rows("receipts")]).toEqual([["waits"], 0])
    )
  })

  it("gives statements to pg and Drizzle", async () => {
    const { client, host } = await open()
    const run = host(types, approval)
    for (const end of ["ROLLBACK", "COMMIT"]) {
      await client.query("BEGIN")
      await client.query(await Effect.runPromise(SqlInbox.sendStatement(Ledger, "ann", message(`note ${end}`))))
      await client.query(await Effect.runPromise(SqlInbox.startStatement(Job, { id: end === "COMMIT" ? "a" : "b" })))
      await client.query(end)
    }
    for (const value of ["declined", "granted"]) {
      const options = await Effect.runPromise(approve(value))
      const { strings, values } = await Effect.runPromise(SqlInbox.signalStatement(signalOf("approval"), options))
      await drizzle(client).transaction(async (tx) => {
        await tx.execute(drizzleSql(strings, ...values))
        if (value === "declined") throw new Error(value)
      }).catch(({ message }) => expect(message).toBe("declined"))
    }
    expect(await run(delivered())).toEqual(["COMMIT"])
    expect(await run(stateOf("b"))).toBeUndefined()
    expect(await run(stateOf("a"))).toBeDefined()
    expect(await run(finish())).toBe("a granted")
  })

  it("lets no call overtake a committed start, and lets an interruption join a transaction", async () => {
    const { client, host } = await open()
    const run = host([ActorWorkflows.engine(), SqlInbox.actor({ pollInterval: "1 hour" })], approval)
    const commit = (id) => run(transaction(SqlInbox.start(Job, { id }))).then(([executionId]) => executionId)
    await expect(run(ActorWorkflows.describe(Job, "never"))).rejects.toThrow("does not exist")
    const [a, b, c] = [await commit("a"), await commit("b"), await commit("c")]
    await run(Job.interrupt(a))
    await run(transaction(SqlInbox.interrupt(Job, b)))
    await client.query(await Effect.runPromise(SqlInbox.interruptStatement(Job, c)))
    await run(rolledBack(SqlInbox.interrupt(Job, await commit("d"))))
    const described = Effect.forEach(["a", "b", "c", "d"], (id) => ActorWorkflows.describe(Job, id))
    // only a start cannot be overtaken
    const [, , states] = await run(Effect.all([described, SqlInbox.flush, described]))
    expect(states.map(({ isInterrupted }) => isInterrupted)).toEqual([true, true, true, false])
  })

  it("lets a start with `discard` join the transaction, without a warning", async () => {
    const { host, logged } = await open()
    const run = host(types, approval)
    await run(rolledBack(start("b"), SqlInbox.start(Job, { id: "c" })))
    const signalled = Effect.flatMap(approve("granted"), (options) => SqlInbox.signal(signalOf("approval"), options))
    const [first, second] = await run(transaction(start("a"), SqlInbox.start(Job, { id: "a" }), signalled))
    expect(second).toBe(first)
    await run(SqlInbox.flush)
    const states = await run(Effect.forEach(["a", "b", "c"], (id) => stateOf(id)))
    expect(states.map((state) => state !== undefined)).toEqual([true, false, false])
    expect(await run(finish())).toBe("a granted")
    expect(logged(/transaction/)).toEqual([])
  })

  it("lets each call without an answer join the transaction", async () => {
    const { host } = await open()
    const run = host([...types, Later.on(() => Effect.void)], approval)
    const addition = (key) => Task.add(Later, {}, { key, after: "1 hour" })
    await run(Effect.all([start("a"), start("b"), addition("old")]))
    const calls = (text) => [
      post(Ledger, "ann", `note ${text}`),
      addition(text),
      Task.cancel(Later, { key: "old" }),
      signal("approval", text),
      interrupt("b")
    ]
    const tasks = Effect.forEach(
      ["old", "lost", "kept"],
      (key) => Effect.map(Task.describe(Later, { key }), ({ _tag }) => _tag)
    )

    await run(rolledBack(...calls("lost")))
    expect([await run(delivered()), await run(tasks)]).toEqual([[], ["Delayed", "Unknown", "Unknown"]])
    expect(await run(stateOf("b"))).toMatchObject({ isInterrupted: false })

    expect((await run(transaction(...calls("kept"))))[2]).toBe(true)
    expect([await run(delivered()), await run(tasks)]).toEqual([["kept"], ["Unknown", "Unknown", "Delayed"]])
    expect([await run(finish("a")), await run(finish("b"))]).toEqual(["a kept", "interrupted"])
  })

  it("lets a call read inside a transaction, and refuses each other before it has an effect", async () => {
    const { host } = await open()
    const run = host(types, approval)
    await run(call(Ledger, "ann", "note outside"))
    const reads = [notes(Ledger, "ann"), call(Ledger, "bob", "relay pass"), poll("a")]
    expect(await run(transaction(...reads))).toEqual([["outside"], "", undefined])

    const writes = [
      call(Ledger, "ann", "note asked"),
      call(Ledger, "bob", "send"),
      call(Ledger, "bob", "relay note"),
      call(Ledger, "bob", "tell"),
      post(Ledger, "ann", "note keyed", { key: "k" }),
      DurableActor.transaction([DurableActor.part(Ledger, "ann", message("note part"))]),
      Effect.flatMap(DurableActor.ref(Ledger, "ann"), DurableActors.purge),
      Job.execute({ id: "a" })
    ]
    for (const write of writes) await expect(run(transaction(write))).rejects.toThrow(refused)
    expect([await run(delivered()), await run(stateOf("a")), await run(deadLetters)]).toEqual([
      ["outside"],
      undefined,
      []
    ])
    await run(post(Ledger, "ann", "note keyed", { key: "k" }))
    expect(await run(notes(Ledger, "ann"))).toEqual(["outside", "keyed"])
  })

  it("is named to a node that lacks it, whose calls cannot join", async () => {
    const { host } = await open()
    const run = host([Ledger, ActorWorkflows.engine(), Later.on(() => Effect.void)], approval)
    const calls = [
      post(Ledger, "ann", "note"),
      Task.add(Later, {}),
      Task.cancel(Later, { key: "a" }),
      start(),
      signal("approval"),
      interrupt()
    ]
    for (const one of calls) await expect(run(transaction(one))).rejects.toThrow(/add SqlInbox\.actor\(\)/)
    expect([await run(notes(Ledger, "ann")), await run(stateOf())]).toEqual([[], undefined])
  })

  it("lets the tell of a retried task join only a transaction with a receipt", async () => {
    const { host } = await open()
    const refusals = []
    let attempts = 0
    const code = Effect.gen(function*() {
      yield* SqlInbox.once("charge", post(Ledger, "ann", "note charged"))
      if (++attempts === 1) yield* Effect.fail("flaky")
      const again = transaction(post(Ledger, "ann", "note again"))
      refusals.push(yield* Effect.catchDefect(again, ({ message }) => Effect.succeed(message)))
    })
    const run = host([...types, Later.on(() => code)])
    await run(Task.add(Later, {}))
    await until(() => expect(refusals).toEqual([expect.stringContaining("with SqlInbox.once")]))
    expect(await run(delivered())).toEqual(["charged"])
  })

  it("refuses the start of a host with another inbox than that of its store, until an operator moves it", async () => {
    const [production, preview, bare] = [await open(), await open(), await open({ isMigrated: false })]
    const store = await production.start(memory)(ActorStore.ActorStore)
    const lasting = Layer.succeed(ActorStore.ActorStore, { ...store, isExclusive: false })
    const serve = ({ sql, start }, text) => {
      const arrived = Effect.repeat(Effect.delay(notes(Ledger, text), 20), { until: (all) => all.length > 0 })
      const node = Layer.provide(DurableActors.layer(types), lasting)
      return start(sql())(Effect.provide(Effect.andThen(send("note sent", text), arrived), node))
    }
    await serve(production, "first")
    await expect(serve(bare, "bare")).rejects.toThrow(/cannot read its own.*SYNOD_POSTGRES_SCHEMA/)
    const remedies = /another SQL inbox.*SYNOD_POSTGRES_SCHEMA.*(COMMENT ON TABLE .*')/
    await expect(serve(preview, "empty")).rejects.toThrow(remedies)

    // a dump brings the token of its source along
    const { rows: [{ token }] } = await production.client.query("SELECT token FROM synod_inbox.owner")
    await preview.client.query("INSERT INTO synod_inbox.owner (token) VALUES ($1)", [token])
    const refusal = await serve(preview, "copied").catch(({ message }) => message)
    await serve(production, "second")

    await preview.client.query(remedies.exec(refusal)[1])
    await serve(preview, "moved")
    await expect(serve(production, "former")).rejects.toThrow(remedies)
  })

  it("commits durably, whatever the client has set", async () => {
    const { client, host, name } = await open()
    await client.query(
      `ALTER DATABASE ${name} SET synchronous_commit = off; CREATE TABLE levels (what text, level text);
      CREATE FUNCTION note_level() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO levels VALUES (TG_OP || ' ' || TG_TABLE_NAME, current_setting('synchronous_commit')); RETURN NULL;
      END $$`
    )
    for (const table of ["messages", "receipts"]) {
      await client.query(`CREATE CONSTRAINT TRIGGER note_level AFTER INSERT OR DELETE ON synod_inbox.${table}
        INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note_level()`)
    }
    await host([...types, Later.on(() => SqlInbox.once("count", increment))])(SqlInbox.addTask(Later, {}))
    await until(async () =>
      expect(
        (await client.query("SELECT what || ' ' || level AS line FROM levels ORDER BY 1")).rows.map(({ line }) => line)
      )
        .toEqual(["DELETE messages on", "INSERT messages on", "INSERT receipts on"])
    )
  })

  it("keeps a refused row in another table, and makes a refused signal a dead letter", async () => {
    const { client, host, rows } = await open()
    const run = host([Ledger, ActorWorkflows.engine({ maxEarlySignals: 1 }), SqlInbox.actor()])
    await client.query("INSERT INTO synod_inbox.messages (body) VALUES ('nonsense'), (repeat('x', 20000000))")
    await run(transaction(SqlInbox.send(Ledger, "ann", work("note private")), send("note good")))
    for (const name of ["first", "second"]) {
      const token = await run(DurableDeferred.tokenFromPayload(signalOf(name), { workflow: Job, payload: { id: "a" } }))
      await run(SqlInbox.signal(signalOf(name), { token, exit: Exit.succeed(name) }))
    }
    expect(await run(delivered())).toEqual(["good"])
    expect([await rows("messages"), await rows("rejected")]).toEqual([0, 3])
    const causes = (await run(deadLetters)).map(({ cause }) => cause)
    expect(causes).toHaveLength(4)
    expect(causes.join()).toMatch(/20000000 bytes/)
    expect(causes.join()).toMatch(/signal second is refused.*maxEarlySignals/)
  })

  it("continues a trace through the row", async () => {
    const { sql, start } = await open()
    const node = Layer.provide(DurableActors.layer(types, { tracing: true }), memory)
    const run = start(Layer.provideMerge(node, sql()))
    const { traceId } = await run(Effect.withSpan(Effect.andThen(send("trace"), Effect.currentSpan), "checkout"))
    expect(await run(delivered())).toEqual([traceId])
  })

  it("names the migration if its tables are missing, and lets processes migrate at the same time", async () => {
    const { rows, sql, start } = await open({ isMigrated: false })
    const run = start(sql())
    await expect(run(send("note"))).rejects.toThrow(/SqlInbox\.migrate/)
    await run(Effect.forEach(range(8), () => SqlInbox.migrate, { concurrency: 8 }))
    await run(send("note"))
    expect(await rows("messages")).toBe(1)
  })

  effectIt.effect(
    "lets a task with a key run under a TestClock, unless its cancellation has committed",
    () =>
      Effect.gen(function*() {
        const { layerOf } = yield* Effect.promise(() => open())
        const keys = []
        const story = Effect.gen(function*() {
          for (const key of ["kept", "cancelled"]) yield* Task.add(Later, {}, { key, after: "1 hour" })
          yield* SqlInbox.cancelTask(Later, { key: "cancelled" })
          yield* DurableActorTest.advance("1 hour")
          expect(keys).toHaveLength(1)
        })
        const task = Later.on((_, { key }) => Effect.sync(() => keys.push(key)))
        yield* Effect.provide(story, DurableActorTest.layer(layerOf([task, SqlInbox.actor()])))
      })
  )

  effectIt.effect("is tested under a TestClock without sleeping", () =>
    Effect.gen(function*() {
      const { layerOf } = yield* Effect.promise(() => open())
      const story = Effect.gen(function*() {
        yield* transaction(send("note paid"), start())
        yield* DurableActorTest.advance("1 hour")
        expect(yield* notes(Ledger, "ann")).toEqual([])
        expect(yield* ActorWorkflows.describe(Job, "a")).toMatchObject({ idempotencyKey: "a" })
        expect(yield* delivered()).toEqual(["paid"])
        expect(yield* stateOf()).toBeDefined()
      })
      yield* Effect.provide(story, DurableActorTest.layer(layerOf(types, approval)))
    }))
})
