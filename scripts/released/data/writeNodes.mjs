// Writes the data that services.mjs opens into the folder `data`. scripts/release-nodes.mjs runs it.
import { PgClient } from "@effect/sql-pg"
import { Effect, Redacted, Stream } from "effect"
import { deepStrictEqual } from "node:assert"
import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import process from "node:process"
import * as Synod from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as SqlInbox from "synod/durable/SqlInbox"
import * as Postgres from "../../../benchmarks/suites/commit/postgres.js"
import { members, named, orders } from "./nodeTypes.mjs"
import { applicationOf, delayedTasks, serialTasks } from "./serviceTypes.mjs"
import { peersOf, plain } from "./support.mjs"

const { ActorArchive, DistributedLock, DurableActors, KeyValue, Task } = Synod
const modules = { ...Synod, ActorQueues, ActorRateLimits, ActorWorkflows }

/* oxlint-disable no-restricted-properties -- in 2020, a reminder of the next day is overdue for every reader */
const [now, offset] = [Date.now, Date.UTC(2020, 0, 1) - Date.now()]
Date.now = () => now() + offset

// a dead letter keeps its stack, which would name the folders of this machine
Error.stackTraceLimit = 0

const until = (isTrue) => Effect.repeat(Effect.delay(isTrue, 100), { until: (answer) => answer })

/** Leaves tasks in each of their states. Returns the idempotency keys of those that a reader must repeat. */
function* leaveTasks({ attempts, Brittle, Mail, Payment, stateOf }) {
  const add = (task, text, options) => Task.add(task, { text }, options)
  const keyOf = (wanted) => attempts.find(({ text }) => text === wanted)?.key
  const repeated = ["fail and retry", "hang followed", serialTasks[0]]

  yield* add(Mail, "done", { key: "done" })
  yield* add(Mail, "cancelled", { key: "cancelled", after: "1 day" })
  yield* Task.cancel(Mail, { key: "cancelled" })
  for (const text of ["replaced", "replacement"]) yield* add(Mail, text, { key: "digest", after: "1 day" })
  yield* add(Mail, "far", { key: "far", at: new Date(Date.UTC(2300, 0, 1)) })
  yield* Effect.forEach(delayedTasks, (text) => add(Mail, text, { after: "2 days" }), { concurrency: 16 })
  yield* add(Mail, "fail and retry", { key: "retrying" })
  yield* add(Brittle, "fail for good", { key: "failed" })
  yield* add(Payment, "hang in a payment", { key: "payment" })
  yield* add(Mail, "hang followed", { key: "followed" })
  yield* add(Mail, serialTasks[0], { serialKey: "ann" })
  yield* until(Effect.sync(() => [...repeated, "hang in a payment"].every(keyOf)))

  yield* add(Mail, "follower", { key: "followed" })
  for (const text of serialTasks.slice(2)) yield* add(Mail, text, { serialKey: "ann" })
  yield* add(Mail, serialTasks[1], { serialKey: "ann", priority: -1 })
  const states = [["Mail", "done", "Succeeded"], ["Mail", "retrying", "Retrying"], ["Brittle", "failed", "Failed"]]
  for (const [name, key, state] of states) yield* until(Effect.map(stateOf(name, key), (found) => found === state))
  return Object.fromEntries(repeated.map((text) => [text, keyOf(text)]))
}

/**
 * Fills a store through nodes with these settings, and calls `whileRunning` at the end. `backup` runs before atomic commit
 * hangs, for which it would wait. Returns what a reader must find.
 */
const fill = async (settings, whileRunning = () => {}, backup = Effect.void) => {
  const recorded = { jobKeys: {} }
  const hasCommit = settings[0].postgresUrl === undefined
  const onCharge = (order, key) => Effect.andThen(Effect.sync(() => recorded.jobKeys[order] = key), Effect.never)
  const [traps, sprung] = [new Set(), new Set()]
  const hang = (place) => Effect.suspend(() => traps.has(place) ? (sprung.add(place), Effect.never) : Effect.void)
  const application = applicationOf(
    modules,
    { author: "writer", hang, hasChores: true, hasTasks: true, isBroken: true, onCharge }
  )
  const { add, bill, change, fragile, ledger, move, note, pay, payOut, place, start, token } = application
  const { bounces, closeTicket, refund, ship, takeToken } = application

  function* writeOrder(id, round) {
    // the sends to a paused actor stay in the store
    yield* DurableActors.pause(yield* ledger)
    for (const cents of orders[id]) yield* add(id, cents, `line ${cents}`)
    yield* place(id)
    yield* fragile(id)
    yield* until(Effect.map(Stream.runCount(DurableActors.deadLetters), (n) => n > round && id in recorded.jobKeys))
  }

  function* writeServices(id) {
    yield* move(`${id} ann`, `${id} bob`, 30, id)
    yield* Effect.flip(move(`${id} ann`, `${id} bob`, 71, `${id} too much`))
    yield* pay(`${id} cid`, `${id} bob`)
    yield* until(Effect.map(change(`${id} cid`, 0), (balance) => balance > 1_000))
    yield* payOut(id)
    yield* takeToken

    const store = yield* KeyValue.KeyValue
    for (const value of ["first", `second \u00e9\u{1F600}`]) yield* store.put(`${id}/changed`, value)
    yield* Effect.andThen(store.put(`${id}/deleted`, ""), store.delete(`${id}/deleted`))
    const { lease } = yield* store.leases.grant("1 hour")
    yield* store.transact({ success: [{ _tag: "Put", key: `${id}/leased`, value: "", lease }] })
    recorded.entries = plain((yield* store.list("")).entries)
    yield* note(id)
    yield* token("report")
    if (hasCommit) deepStrictEqual((yield* bill(id, 10))._tag, "Committed")
  }

  /** Starts some work, and returns when it hangs at a place. */
  const leaveAt = (trap, work) =>
    Effect.gen(function*() {
      traps.add(trap)
      yield* Effect.forkDetach(work)
      yield* until(Effect.sync(() => sprung.has(trap)))
    })

  function* leaveOpen() {
    // the parts run in the order of their ids, so the first wallet is locked
    yield* leaveAt("slow bob", move("open ann", "slow bob", 30, "open"))
    yield* leaveAt("slow dan", pay("open cid", "slow dan"))
    yield* leaveAt("working", payOut("working", { discard: true }))
    for (const id of ["sleeping", "waiting"]) yield* payOut(id, { discard: true })
    for (const id of ["queued", "without a permit"]) yield* ship(id, { discard: true })
    yield* until(Effect.map(ActorWorkflows.list({ status: "waiting" }), ({ items }) => items.length === 4))
    yield* Effect.exit(refund)
    const queue = yield* bounces
    yield* queue.offer("bounced")
    yield* Effect.flip(queue.take(() => Effect.fail("no such address")))
    recorded.taskKeys = yield* leaveTasks(application)
    yield* backup
    if (hasCommit) {
      yield* leaveAt("commit", bill("decided", 200))
      yield* leaveAt("prepare", bill("undecided", 3_000))
    }
    const hold = (grant) => Effect.suspend(() => (recorded.lastToken = String(grant.token), hang("lock")))
    yield* leaveAt("lock", DistributedLock.withLock("report")(hold))
  }

  for (const [round, id] of Object.keys(orders).entries()) {
    // after the first round, the journals have checkpoints, to which the second round adds entries
    const replicas = round === 0 ? { snapshotEvery: 2, checkpointBytes: 256 } : {}
    const nodes = settings.map((one) => start({ ...one, replicas }))
    await Promise.all(
      nodes.map(({ run }) => run(until(Effect.map(Synod.ClusterNode.health, ({ isReady }) => isReady))))
    )
    await nodes[0].run(Effect.gen(function*() {
      // the events of a deleted actor remain for a minute, and then a tombstone replaces its row
      if (id === "early") yield* Effect.andThen(closeTicket, Effect.sleep("65 seconds"))
      yield* writeOrder(id, round)
      yield* writeServices(id)
      if (id === "late") yield* leaveOpen()
      yield* Effect.sleep(1_000)
    }))
    if (id === "late") await whileRunning(nodes[0])
    await Promise.all(nodes.map(({ stop }) => stop()))
  }
  return recorded
}

/** Leaves out the lock files, which name a process of this machine. */
const crashed = (name) =>
  cpSync(name, join("data", name), { recursive: true, filter: (path) => !/^LOCK|-lock$/.test(basename(path)) })

const alone = () =>
  fill([{ data: "single", partitions: 4 }], ({ run }) => {
    crashed("single")
    return run(ActorArchive.backupFile(join("data", "single.actors")))
  }, Synod.ClusterNode.backupFile(join("data", "single.backup")))

const onRaft = async () => {
  const peers = await peersOf(members)
  return fill(members.map((id) => ({ ...named, id, peers, data: join("raft", id) })), () => crashed("raft"))
}

const leaveInInbox = (url) => {
  const { Mail, Pay, Payout, Wallet } = applicationOf(modules, { hasTasks: true })
  const write = Effect.all([
    SqlInbox.migrate,
    SqlInbox.send(Wallet, "payout inbox", new Pay({ to: "payout payee" })),
    SqlInbox.start(Payout, { id: "from the inbox" }),
    SqlInbox.addTask(Mail, { text: "from the inbox" }),
    SqlInbox.addTask(Mail, { text: "cancelled in the inbox" }, { key: "inbox", at: new Date(Date.UTC(2300, 0, 1)) }),
    SqlInbox.cancelTask(Mail, { key: "inbox" })
  ])
  return Effect.runPromise(Effect.provide(write, PgClient.layer({ url: Redacted.make(url) })))
}

/** The host stops in order, and removes its address. Otherwise a reader would connect to whoever has that port by then. */
const onPostgres = async () => {
  const { host, port, stop, username } = await Postgres.start()
  try {
    const url = `postgres://${username}@${host}:${port}/postgres`
    const written = await fill([{ ...named, id: "writer", postgresUrl: Redacted.make(url), listen: "127.0.0.1:0" }])
    await leaveInInbox(url)
    const dump = execFileSync(join(Postgres.binaries(), "pg_dump"), ["--no-owner", url], { encoding: "utf8" })
    // older versions of psql do not know these lines
    writeFileSync(join("data", "postgres.sql"), dump.replaceAll(/^\\(un)?restrict .*\n/gm, ""))
    return written
  } finally {
    stop()
  }
}

mkdirSync("data")
const expected = {
  single: await alone(),
  raft: await onRaft(),
  postgres: await onPostgres()
}
writeFileSync(join("data", "expected.json"), JSON.stringify(expected))
// the callers of the unfinished work still wait
process.exit(0)
