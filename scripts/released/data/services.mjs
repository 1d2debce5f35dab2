// The stores of a `ClusterNode`: the crashed folders of a single node and of a Raft cluster, a schema of PostgreSQL, and a
// backup. Each has what nodes.mjs lists, finished and open transactions of actors, and finished and open workflows. All but
// the backup have a key-value store, a state machine and locks. The folders also have a held lock, and atomic commit with a
// decided and an undecided transaction.
// From 0.6.0 on, the stores also have a queue, a permit, a rate limit and a failed compensation, and there is a backup of
// all services. From 0.7.0 on, they have an overdue cron task and a deleted actor, and PostgreSQL has a row in the SQL inbox.
// From 0.8.0 on, they have tasks in each state and an item that a queue has given up, and the inbox has tasks and a start.
import { Effect, Option, Stream } from "effect"
import { deepStrictEqual, ok } from "node:assert"
import { resolve } from "node:path"
import { describe, it } from "node:test"
import * as Synod from "synod"
import { node as runNode } from "../../support/processes.mjs"
import {
  counter,
  hasFinished,
  hasOrders,
  list,
  onPostgres,
  onRaft,
  patience,
  reaches,
  repair,
  start,
  stopAll,
  whenReady
} from "./nodeChecks.mjs"
import { orders } from "./nodeTypes.mjs"
import { applicationOf, delayedTasks, serialTasks } from "./serviceTypes.mjs"
import { dataOf, matches, needsPostgres, plain, queryJson, readJson, withPostgres } from "./support.mjs"

const since6 = { hasShipments: true, hasWholeBackup: true }
const since7 = { ...since6, hasChores: true, hasInbox: true }
const since8 = { ...since7, hasTasks: true, isDumpNoticed: true }
const releases = [
  { name: "0.5.0", commit: "6224560", storesLocks: true },
  { name: "0.6.0", commit: "2c06835", ...since6 },
  { name: "0.7.0", commit: "95b108a", ...since7 },
  { name: "0.8.0", commit: "5a818f3", ...since8 },
  { name: "0.9.0", commit: "b86f029", ...since8, dropsFollowed: true, isCopyNoticed: true }
]
const rounds = Object.keys(orders)

/** Returns the application that has written the data of a release, on the present code. */
const present = async (release) => {
  const modules = {
    ...Synod,
    ActorWorkflows: await import("synod/durable/ActorWorkflows"),
    ...release.hasShipments && {
      ActorQueues: await import("synod/durable/ActorQueues"),
      ActorRateLimits: await import("synod/durable/ActorRateLimits")
    }
  }
  const { hasChores, hasTasks } = release
  return { release, ...modules, ...applicationOf(modules, { hasChores, hasTasks }) }
}

/** A call of a service can fail while a busy machine delays its leader. */
const patiently = (effect) =>
  Effect.timeout(Effect.eventually(Effect.tapError(effect, () => Effect.sleep(100))), patience)

const balances = {
  ...Object.fromEntries(rounds.flatMap((id) => [[`${id} ann`, 70], [`${id} bob`, 137], [`${id} cid`, 1_093]])),
  "open ann": 70,
  "slow bob": 130,
  "open cid": 1_093,
  "slow dan": 107
}

const allBalances = ({ change, run }) =>
  run(Effect.all(Object.fromEntries(Object.keys(balances).map((id) => [id, change(id, 0)]))))

/** With stored locks, the open transaction of a caller ends without it. Otherwise it has left nothing, and is repeated. */
const endsOpenTransactions = async (node) => {
  const untouched = node.release.storesLocks ? {} : { "open ann": 100, "slow bob": 100 }
  await reaches(() => allBalances(node), { ...balances, ...untouched })
}

/** Each key has its answer, and takes effect once. */
const hasTransactions = async (node) => {
  const { move, run } = node
  deepStrictEqual(await run(move("open ann", "slow bob", 30, "open")), [70, 130])
  for (const id of rounds) {
    deepStrictEqual(await run(move(`${id} ann`, `${id} bob`, 30, id)), [70, 130])
    deepStrictEqual(await run(Effect.flip(move(`${id} ann`, `${id} bob`, 71, `${id} too much`))), "not enough")
    deepStrictEqual((await run(Effect.flip(move(`${id} ann`, `${id} bob`, 1, `${id} too much`)))).reason, "KeyReused")
  }
  deepStrictEqual(await allBalances(node), balances)
}

/** Only the activity that was cut off runs again. It has made its call, so it is blocked until an operator has undone that. */
const hasWorkflows = async ({ ActorWorkflows, change, Payout, payOut, run, settle }) => {
  const results = {
    early: "writer 101",
    late: "writer 101",
    working: "reader 101",
    sleeping: "writer 101",
    waiting: "writer 101 settled"
  }
  await run(settle("waiting", "settled"))
  const working = await run(Payout.executionId({ id: "working" }))
  const status = Effect.map(patiently(ActorWorkflows.describe(Payout, working)), ({ status }) => status)
  await reaches(() => run(Effect.map(status, (one) => one === "blocked" || one === "succeeded")), true)
  if (await run(status) === "blocked") {
    deepStrictEqual(await run(change("payout working", -1)), 100)
    await run(ActorWorkflows.resume(Payout, working, { force: true }))
  }
  for (const [id, result] of Object.entries(results)) {
    const found = [await run(Effect.timeout(payOut(id), patience)), await run(change(`payout ${id}`, 0))]
    deepStrictEqual({ [id]: found }, { [id]: [result, 101] })
  }
}

/** The item of the queue gets a worker, the permit passes on, the compensation can be retried, and two tokens are gone. */
const finishShipments = async ({ ActorWorkflows, change, run, ship, takeToken }) => {
  for (const id of ["queued", "without a permit"]) {
    deepStrictEqual(await run(Effect.timeout(ship(id), patience)), `label of ${id}`)
  }
  const { items: [refund] } = await run(patiently(ActorWorkflows.list({ idempotencyKey: "refund" })))
  // the execution is older than the keys of any calls
  deepStrictEqual(await run(ActorWorkflows.retry("Refund", refund.executionId, { force: true })), true)
  await reaches(() => run(change("payout refund", 0)), 101)
  deepStrictEqual(await run(takeToken), 7)
}

/** The cron task makes up for the last leap day, and the deleted actor continues the numbers of its events. */
const finishChores = async ({ change, closeTicket, run }, { isRestored }) => {
  await reaches(() => run(change("payout leap day", 0)), 101)
  const number = await run(closeTicket)
  // a restore skips the numbers that lost events may have had
  ok(isRestored ? number > 2 : number === 2, `the event has the number ${number}`)
}

const deadLettersOf = ({ DurableActors, run }, wanted) =>
  run(list(Stream.filter(DurableActors.deadLetters, ({ type }) => type === wanted)))

/** The item that the queue has given up is a dead letter, and a worker gets it again. */
const finishBounces = async (node) => {
  const { bounces, DurableActors, run } = node
  const letters = await deadLettersOf(node, "WorkflowQueue")
  deepStrictEqual(letters.length, 1)
  deepStrictEqual(await run(DurableActors.resend(letters[0].key, { force: true })), true)
  const take = Effect.flatMap(bounces, (queue) => queue.take(Effect.succeed))
  deepStrictEqual(await run(Effect.timeout(take, patience)), "bounced")
}

const hasTaskStates = async ({ run, stateOf }) => {
  const states = [
    ["Mail", "done", "Succeeded"],
    ["Mail", "cancelled", "Cancelled"],
    ["Mail", "far", "Delayed"],
    ["Mail", "digest", "Succeeded"],
    ["Mail", "retrying", "Succeeded"],
    ["Mail", "followed", "Succeeded"],
    ["Brittle", "failed", "Succeeded"],
    ["Payment", "payment", "Failed"]
  ]
  for (const [name, key, state] of states) await reaches(async () => [key, await run(stateOf(name, key))], [key, state])
}

/** Each due task runs once, with the key of its earlier attempts. The payment may have begun, so it is a dead letter. */
const finishTasks = async (node, { taskKeys }) => {
  const { attempts, DurableActors, run } = node
  const [letter] = await deadLettersOf(node, "Brittle")
  deepStrictEqual(await run(DurableActors.resend(letter.key, { force: true })), true)
  await hasTaskStates(node)

  const texts = () => attempts.map(({ text }) => text)
  // from 0.9.0 on, a task that was cut off gives way to its follower
  const followed = node.release.dropsFollowed ? [] : ["hang followed"]
  const keyed = ["replacement", "fail and retry", "fail for good", ...followed, "follower"]
  await reaches(() => texts().toSorted(), [...keyed, ...serialTasks, ...delayedTasks].toSorted())
  deepStrictEqual(texts().filter((text) => serialTasks.includes(text)), serialTasks)
  for (const text of ["fail and retry", ...followed, serialTasks[0]]) {
    deepStrictEqual(attempts.find((attempt) => attempt.text === text).key, taskKeys[text])
  }
}

const hasActors = async (node, recorded) => {
  await hasOrders(node)
  await hasFinished(node, recorded)
  await hasTransactions(node)
  await hasWorkflows(node)
}

/**
 * Returns a function that checks the key-value store, the state machine and the lock through some nodes, and writes to
 * each. It expects the writes of its earlier calls.
 */
const servicesOf = (recorded) => {
  const lines = [...rounds]
  let [last, visitor] = [BigInt(recorded.lastToken), null]
  return async (nodes) => {
    for (const { KeyValue, note, notes, run, token } of nodes) {
      const { entries } = await run(patiently(KeyValue.list("")))
      matches(plain(entries.filter(({ key }) => key !== "visitor")), recorded.entries)
      deepStrictEqual(Option.getOrNull(await run(patiently(KeyValue.get("visitor")))), visitor)
      deepStrictEqual(await run(patiently(notes)), lines)
      visitor = `visitor ${lines.length}`
      await run(patiently(KeyValue.put("visitor", visitor)))
      deepStrictEqual(await run(note(visitor)), lines.push(visitor))
      const next = await run(patiently(token("report")))
      ok(next > last, `the token ${next} after ${last}`)
      last = next
    }
  }
}

/** The decided transaction commits at the store that was left behind, and the undecided one aborts and frees its key. */
const hasBooks = async ({ books, run }, retried = null) => {
  const { invoices, revenue } = await run(patiently(books([...rounds, "decided", "undecided"])))
  deepStrictEqual(invoices.map(Option.getOrNull), ["10", "10", "200", retried && `${retried}`])
  deepStrictEqual(Option.getOrNull(revenue), `${220 + retried}`)
}

const billsAgain = async (node) => {
  await hasBooks(node)
  await reaches(async () => {
    await node.run(Effect.ignore(node.bill("undecided", 5)))
    return Option.getOrNull((await node.run(patiently(node.books(["undecided"])))).invoices[0])
  }, "5")
  await hasBooks(node, 5)
}

/** Lets nodes finish the work of the actors in their store. */
const finish = async (nodes, recorded) => {
  await whenReady(nodes)
  // a restored store begins paused, and so does an unpacked folder that knows its former place
  if (recorded.isRestored || nodes[0].release.isCopyNoticed) await nodes[0].run(nodes[0].DurableActors.resume("store"))
  await repair(nodes[0], { force: true }) // the dead letters are older than the keys of any calls
  await endsOpenTransactions(nodes[0])
  await hasActors(nodes[0], recorded)
  if (nodes[0].release.hasShipments) await finishShipments(nodes[0])
  if (nodes[0].release.hasChores) await finishChores(nodes[0], recorded)
  if (nodes[0].release.hasTasks) await finishTasks(nodes[0], recorded)
  if (nodes[0].release.hasTasks) await finishBounces(nodes[0])
}

const open = async (test, release, settings, recorded) => {
  const node = start(test, await present(release), settings)
  await finish([node], recorded)
  return node
}

/** Returns the report of the command. */
const restore = async (file, data) => {
  const cli = resolve("node_modules/synod", readJson("node_modules/synod/package.json").bin.synod)
  return JSON.parse(await runNode([cli, "admin", "restore", file, "--data", data, "--json"], "."))
}

const readFolders = (release) => {
  it("services-single", async (test) => {
    const { path, recorded } = dataOf(release.commit)
    const [settings, services] = [{ data: path("single") }, servicesOf(recorded.single)]
    const first = await open(test, release, settings, recorded.single)
    await services([first])
    await billsAgain(first)
    await first.stop()
    const second = start(test, first, settings)
    await hasActors(second, recorded.single)
    await services([second])
    await hasBooks(second, 5)
    if (release.hasTasks) await hasTaskStates(second)
  })

  it("services-raft", async (test) => {
    const { path, recorded } = dataOf(release.commit)
    const [[a, , c], code] = [await onRaft(path), await present(release)]
    const nodes = [start(test, code, a), start(test, code, c)]
    await finish(nodes, recorded.raft)
    await Promise.all([counter()(nodes), servicesOf(recorded.raft)(nodes), billsAgain(nodes[0])])
    await stopAll(nodes)
  })

  it("services-backup", async (test) => {
    const { path, recorded } = dataOf(release.commit)
    const data = path("restored")
    const { omitted } = await restore(path("single.actors"), data)
    for (const name of ["journal", "key-value", "locks"]) ok(omitted.includes(name), String(omitted))
    await open(test, release, { data, hasOnlyActors: true }, { ...recorded.single, isRestored: true })
  })

  if (!release.hasWholeBackup) return
  it("services-backup of all services", async (test) => {
    const { path, recorded } = dataOf(release.commit)
    const data = path("restored")
    await restore(path("single.backup"), data)
    const node = await open(test, release, { data }, { ...recorded.single, isRestored: true })
    await servicesOf(recorded.single)([node])
    const { invoices, revenue } = await node.run(patiently(node.books([...rounds, "decided"])))
    deepStrictEqual([...invoices, revenue].map(Option.getOrNull), ["10", "10", null, "20"])
  })
}

/** The rows that have waited in the SQL inbox take effect. */
const readInbox = async (test, release, url) => {
  const { PgClient } = await import("@effect/sql-pg")
  const SqlInbox = await import("synod/durable/SqlInbox")
  const settings = { ...onPostgres(url, "a"), moreTypes: [SqlInbox.actor()], services: PgClient.layer({ url }) }
  const node = start(test, await present(release), settings)
  await reaches(() => node.run(node.change("payout inbox", 0)), 1_093)
  if (release.hasTasks) {
    await reaches(() => node.run(node.stateOf("Mail", "inbox")), "Cancelled")
    await reaches(() => node.attempts.map(({ text }) => text), ["from the inbox"])
    await reaches(() => node.run(node.change("payout from the inbox", 0)), 101)
  }
  await node.stop()
}

const readPostgres = (release, test) => {
  const { path, recorded } = dataOf(release.commit)
  return withPostgres(path("postgres.sql"), async (url) => {
    const isRestored = release.isDumpNoticed
    const first = await open(test, release, onPostgres(url, "a"), { ...recorded.postgres, isRestored })
    const nodes = [first, start(test, first, onPostgres(url, "b"))]
    await whenReady(nodes)
    await servicesOf(recorded.postgres)([...nodes, nodes[0]])
    await counter()(nodes)
    await stopAll(nodes)
    if (release.hasInbox) await readInbox(test, release, url)
    const query = "SELECT json_object_agg(id, state) FROM synod_actors.actor_states_exact WHERE id NOT LIKE 'payout %'"
    deepStrictEqual(queryJson(url, query), balances)
  })
}

for (const release of releases) {
  describe(`ClusterNode of ${release.name}`, { concurrency: true }, () => readFolders(release))
  // the start of the server blocks this process, so no other store may run meanwhile
  it(`services-postgres of ${release.name}`, needsPostgres, (test) => readPostgres(release, test))
}
