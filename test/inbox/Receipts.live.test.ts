/** Background work changes a table of a real PostgreSQL server exactly once. */
import * as PersistedQueue from "@effect/experimental/PersistedQueue"
import { Activity, Workflow } from "@effect/workflow"
import { Context, Effect, Schedule, Schema } from "effect"
import { DurableActor, DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { sweep } from "synod/durable/internal/inbox/receipts"
import * as SqlInbox from "synod/durable/SqlInbox"
import { edition } from "synod/edition/Workflows"
import { describe, expect, it } from "vitest"
import { binaries } from "../../benchmarks/suites/commit/postgres.js"
import { call, deadLetters, notes, puppet, work } from "../durable-actors/stage.js"
import { body, finish, Job, signal, start, stateOf, wait } from "../workflows/office.js"
import { databases, increment, until, withSql } from "./live.js"

const count = SqlInbox.once("count", increment)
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

/** Lets the time until the next review pass. */
const review = withSql((sql) =>
  Effect.gen(function*() {
    yield* sql`UPDATE synod_inbox.receipts SET review_at = now()`
    yield* sweep((yield* DurableActors.DurableActors).env, sql)
  })
)

const workerOf = (job, options = {}) =>
  puppet("Worker", {
    begin: (self) => self.run(work("job"), { name: "job" }),
    cancel: (self) => self.cancelJob("job"),
    job: () => Effect.as(job, "done"),
    direct: () => count
  }, options)

const all = [ActorWorkflows.engine(), ActorQueues.store(), SqlInbox.actor()]

describe.skipIf(binaries() === undefined)("a receipt", () => {
  const open = databases()

  it("lets a job change a table once through its attempts, its dead letter and its retry, and then goes", async () => {
    const { counter, host, rows } = await open()
    const failing = SqlInbox.once("undone", Effect.zipRight(increment, Effect.fail("refused")))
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
    const run = host(
      all,
      body(function*() {
        return yield* step("ship", SqlInbox.once("count", Effect.orDie(Effect.all([increment, cut.pass, increment]))))
      })
    )
    await run(start())
    await until(() => expect(cut.waiting).toBe(1))
    await client.query(
      "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE state = 'idle in transaction'"
    )
    cut.open()
    expect(await run(finish())).toBe("ship")
    expect([cut.waiting, await counter()]).toEqual([2, 2])
  })

  it("does not report success for a transaction that a caught error has aborted", async () => {
    const { counter, host } = await open()
    const broken = Effect.zipRight(increment, Effect.ignore(withSql((sql) => sql`SELECT 1 / 0`)))
    const run = host(
      all,
      body(function*() {
        return yield* step("ship", SqlInbox.once("count", broken))
      })
    )
    expect(await run(finish())).toMatch(/^died/)
    expect(await counter()).toBe(0)
  })

  it("lasts through the retries of an activity, and until its execution has completed", async () => {
    const { counter, host, rows } = await open()
    const ship = step("ship", Effect.zipRight(count, flaky(2)))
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
    await run(Effect.zipRight(signal("delivered"), finish()))
    await run(review)
    expect(await rows("receipts")).toBe(0)
  })

  it("lets a restart change the table again only for what was undone, and so does a reused id", async () => {
    const { counter, host } = await open()
    const add = (n) => SqlInbox.once("add", withSql((sql) => sql.unsafe(`UPDATE counter SET n = n + ${n}`)))
    const charge = step("charge", flaky(2))
    const run = host(
      all,
      body(function*() {
        yield* Workflow.withCompensation(step("reserve", add(100)), () => Effect.orDie(add(-100)))
        yield* step("count", add(1))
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
    await run(Effect.flip(queue.take(() => Effect.zipRight(count, Effect.fail("flaky")))))
    await run(review)
    expect([await counter(), await rows("receipts")]).toEqual([1, 1])
    await run(queue.take(() => count))
    await run(review)
    expect([await counter(), await rows("receipts")]).toEqual([1, 0])
    await run(Effect.zipRight(queue.offer("hello", { id: "b" }), queue.take(() => count)))
    expect(await counter()).toBe(2)
  })

  it("is refused in a handler and without the inbox, and warns of a name that a loop repeats", async () => {
    const { counter, host, logged } = await open()
    const Worker = workerOf(Effect.all([count, count]))
    const run = host([Worker, ...all])
    await expect(run(call(Worker, "ann", "direct"))).rejects.toThrow(/works only in a job/)
    await run(call(Worker, "ann", "begin"))
    await until(() => expect(logged(/has skipped "count"/)).toHaveLength(1))
    await host([Worker])(call(Worker, "ann", "begin"))
    await until(() => expect(logged(/needs SqlInbox\.actor\(\)/)).not.toEqual([]))
    expect(await counter()).toBe(1)
  })

  // Effect 3 has no such annotation
  it.runIf(edition === 4)("stores the result of an activity with `WithTransaction` beside its change", async () => {
    const { counter, host, logged } = await open()
    const { WithTransaction } = await import(["effect", "cluster", "ClusterSchema"].join("/"))
    const annotations = Context.make(WithTransaction, true)
    let runs = 0
    const next = Effect.map(increment, () => `run ${++runs}`)
    const first = flaky(1)
    const ship = Activity.make({
      name: "ship",
      success: Schema.String,
      error: Schema.String,
      execute: Effect.zipLeft(Effect.orDie(next), first),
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
    expect(await without(finish())).toBe("run 3")
    expect(logged(/runs without a transaction/)).toHaveLength(1)
  })
})
