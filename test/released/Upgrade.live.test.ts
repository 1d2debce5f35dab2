/** An upgrade from the last release is one stop of all nodes. Each node is a process with `ClusterNode` and `ActorNode`. */
import { execFile } from "node:child_process"
import { join } from "node:path"
import process from "node:process"
import { promisify } from "node:util"
import { beforeAll, describe, expect, it } from "vitest"
import { binaries } from "../../benchmarks/suites/commit/postgres.js"
import { ensureBuilt, main } from "../../scripts/build.mjs"
import type { Entry, Node } from "./upgrading.js"
import { eventually, makeClients, makeCluster, stopAll, whenReady } from "./upgrading.js"

beforeAll(() => expect(ensureBuilt()).toBe(true), 600_000)

const trips = ["sleeping", "waiting", "working"]
const mails = ["delayed", "retrying", "running"]

const attemptsAt = (nodes: ReadonlyArray<Node>) => nodes.flatMap(({ attempts }) => attempts)
const begunAt = (nodes: ReadonlyArray<Node>) => [...new Set(attemptsAt(nodes).map(({ began }) => began))].toSorted()
const statesOfMails = (node: Node) => Promise.all(mails.map((id) => node.ask("mail", id)))

/** Returns when executions sleep, wait and work, tasks wait, fail and run, and two transactions wait for a part. */
const leaveWork = async (nodes: ReadonlyArray<Node>) => {
  const [a, b, c] = nodes
  for (const id of trips) await a.ask("startTrip", id)
  for (const id of mails) await b.ask("addMail", id)
  await c.ask("pay", "payment", "payer", "slow payee")
  c.ask("transfer", "gift", "giver", "slow taker").catch(() => {}) // the stop cuts it off

  await eventually(() => begunAt(nodes)).toEqual([
    "part of gift",
    "part of payment",
    "retrying mail",
    "running mail",
    "sleeping first",
    "waiting first",
    "working first",
    "working held"
  ])
  await eventually(() => a.ask("waitingTrips")).toBe(2)
  await eventually(() => statesOfMails(b)).toEqual(["Delayed", "Retrying", "Running"])
}

const finishWork = async (nodes: ReadonlyArray<Node>, old: ReadonlyArray<Node>) => {
  const [a, b, c] = nodes
  const entriesOf = (...ids: ReadonlyArray<string>) => Promise.all(ids.map((id) => a.ask<Array<Entry>>("entries", id)))

  await b.ask("signal", "waiting", "signalled")
  // an activity that has called an actor under the earlier version waits for the operator, and then calls again
  await eventually(() => a.ask("forceTrips")).toEqual([true])
  // this only reads, so the nodes must continue the executions by themselves
  await eventually(() => begunAt(nodes)).toEqual(expect.arrayContaining(trips.map((id) => `${id} last`)))
  expect(await Promise.all(trips.map((id) => c.ask("finishTrip", id)))).toEqual(["done", "signalled", "done"])
  await eventually(() => statesOfMails(c)).toEqual(["Succeeded", "Succeeded", "Succeeded"])

  // the transaction of a handler ends by itself, and that of a caller takes effect once if it is repeated with its key
  await eventually(() => entriesOf("payer", "slow payee"))
    .toEqual([[["payment", -1], ["payment committed", 0]], [["payment", 1]]])
  await a.ask("transfer", "gift", "giver", "slow taker")
  expect(await entriesOf("giver", "slow taker")).toEqual([[["gift", -1]], [["gift", 1]]])

  // only unfinished work runs again, a task keeps its key, and each other call of an actor takes effect once
  const unfinished = [...mails.map((id) => `${id} mail`), ...trips.map((id) => `${id} last`), "working held"]
  expect(begunAt(nodes)).toEqual([...unfinished, "part of gift", "part of payment"].toSorted())
  for (const name of ["retrying mail", "running mail"]) {
    const keys = attemptsAt([...old, ...nodes]).filter(({ began }) => began === name).map(({ key }) => key)
    expect([...new Set(keys)]).toEqual([expect.any(String)])
  }
  const [notes] = await entriesOf("notes")
  expect(notes.map(([name]) => name).toSorted()).toEqual(
    [...unfinished, "working held", ...trips.map((id) => `${id} first`)].toSorted()
  )
}

const remedy = /stop all/i
const cause = /(another|earlier) (version|release) of Synod/

/** Whether some line names the cause of a refusal and its remedy. */
const explains = ({ output }: Node) => output.split("\n").some((line) => cause.test(line) && remedy.test(line))

/** Fails if a node is ready, or confirms a call while other nodes make progress. Then stops it. */
const servesNothing = async (node: Node, progress: () => Promise<unknown>) => {
  const confirmed: Array<string> = []
  for (const [name, ...args] of [["put", "intruder"], ["entries", "ann"], ["transfer", "intruder", "ann", "bob"]]) {
    node.ask(name, ...args).then(() => confirmed.push(name), () => {})
  }
  await progress()
  expect(await node.isReady()).toBe(false)
  await node.stop()
  expect(confirmed).toEqual([])
}

describe.each(["Raft", "PostgreSQL"] as const)("on %s", (store) => {
  const test = it.skipIf(store === "PostgreSQL" && binaries() === undefined)

  test.each(["SIGTERM", "SIGKILL"] as const)("new nodes finish the work that old ones leave at %s", async (signal) => {
    const { startAll } = await makeCluster(store)
    const { audit, keepWriting } = makeClients()

    const old = await startAll("old", { LEAVES_WORK: "true" })
    const progress = keepWriting(old)
    await leaveWork(old)
    await progress()
    await stopAll(old, signal)

    const nodes = await startAll("new")
    await finishWork(nodes, old)
    await audit(nodes[1])
  }, 300_000)

  test("an old and a new node refuse each other, and nothing is lost", async () => {
    const { start, startAll } = await makeCluster(store)
    const { audit, keepWriting } = makeClients()

    const [replaced, ...old] = await startAll("old")
    const oldProgress = keepWriting(old)
    await keepWriting([replaced])()
    await stopAll([replaced])
    const early = start("new", "a")
    await eventually(async () => explains(early) || early.hasEnded || await early.isReady()).toBe(true)
    expect(await early.isReady(), "the new node is ready beside old ones").toBe(false)
    expect(explains(early), early.output).toBe(true)
    await servesNothing(early, oldProgress)
    await oldProgress()
    // the refused node has not migrated the tables
    const returned = await whenReady(store === "PostgreSQL" ? [start("old", "a")] : [])
    await stopAll([...old, ...returned])

    const [a, b, c] = await startAll("new")
    await audit(a)
    const newProgress = keepWriting([a, b])
    await stopAll([c])
    const late = start("old", "c")
    await eventually(async () => late.hasEnded || [a, b].some(explains) || await late.isReady()).toBe(true)
    await servesNothing(late, newProgress)
    await newProgress()

    const [restarted] = await whenReady([start("new", "c")])
    await stopAll([a])
    // on Raft, each commit now needs the folder that the old node has opened
    await keepWriting([restarted])()
    await audit(restarted)
    expect(await restarted.ask("keys")).not.toContain("intruder")
  }, 300_000)
})

/** Returns the output of a process that ends by itself. */
const outputOf = async (node: Node) => {
  await eventually(() => node.hasEnded).toBe(true)
  return node.output
}

describe("the way back to 0.9.0 on Effect 3", () => {
  const onlyChecks = { ONLY_CHECKS: "true" }

  /** Lets an old node leave an account and an open execution, or go on with them. */
  const useOld = async (node: Node) => {
    await whenReady([node])
    await node.ask("transfer", "gift", "ann", "bob")
    await node.ask("startTrip", "waiting")
    await eventually(() => node.ask("waitingTrips")).toBe(1)
    await stopAll([node])
  }

  const expectClosed = async (node: Node) => {
    await eventually(() => node.output).toContain("has continued its workflows on Effect 4. Start that release, or")
    expect(await node.isReady()).toBe(false)
    await node.stop()
    expect(node.attempts).toEqual([])
  }

  it("stays open after a check and a refused start, and is closed in a folder and its backup by a host", async () => {
    const { folder, start } = await makeCluster("one folder")
    await useOld(start("old", "a"))

    expect(await outputOf(start("new", "a", onlyChecks))).toContain("Safe: 1 open")
    await useOld(start("old", "a"))
    expect(await outputOf(start("new", "a", { IS_UNFIT: "true" }))).toContain("has changed none")
    await useOld(start("old", "a"))

    await stopAll(await whenReady([start("new", "a")]), "SIGKILL")
    await expectClosed(start("old", "a"))

    const [host] = await whenReady([start("new", "a")])
    const backup = join(folder, "later.backup")
    expect(await host.ask("waitingTrips")).toBe(1)
    await host.ask("backup", backup)
    await host.ask("signal", "waiting", "signalled")
    expect(await host.ask("finishTrip", "waiting")).toBe("signalled")
    await stopAll([host])

    const env = { XDG_STATE_HOME: folder, SYNOD_DATA: join(folder, "b") }
    await promisify(execFile)(process.execPath, [main, "admin", "restore", backup], { env })
    await expectClosed(start("old", "b"))
    expect(await outputOf(start("new", "b", onlyChecks))).toContain("Safe: 1 open")
  }, 300_000)

  it("stays open after a refused start on Raft", async () => {
    const { start, startAll } = await makeCluster("Raft")
    const old = await startAll("old")
    await old[0].ask("transfer", "gift", "ann", "bob")
    await stopAll(old)

    const unfit = (["a", "b", "c"] as const).map((name) => start("new", name, { IS_UNFIT: "true" }))
    await eventually(() => unfit.some(({ output }) => output.includes("has changed none"))).toBe(true)
    await Promise.all(unfit.map((node) => node.stop()))
    const [a] = await startAll("old")
    expect(await a.ask("entries", "bob")).toEqual([["gift", 1]])
  }, 300_000)

  it.skipIf(binaries() === undefined)("stays open on PostgreSQL, whose tables a check does not migrate", async () => {
    const { start } = await makeCluster("PostgreSQL")
    await useOld(start("old", "a"))
    expect(await outputOf(start("new", "a", onlyChecks))).toContain("a check does not migrate them")
    await useOld(start("old", "a"))
  }, 300_000)
})
