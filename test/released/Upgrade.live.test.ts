/** An upgrade from the last release is one stop of all nodes. Each node is a process with `ClusterNode` and `ActorNode`. */
import { beforeAll, describe, expect, it } from "vitest"
import { binaries } from "../../benchmarks/suites/commit/postgres.js"
import { ensureBuilt } from "../../scripts/build.mjs"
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
  // this only reads, so the nodes must continue the executions by themselves
  await eventually(() => begunAt(nodes)).toEqual(expect.arrayContaining(trips.map((id) => `${id} last`)))
  expect(await Promise.all(trips.map((id) => c.ask("finishTrip", id)))).toEqual(["done", "signalled", "done"])
  await eventually(() => statesOfMails(c)).toEqual(["Succeeded", "Succeeded", "Succeeded"])

  // the transaction of a handler ends by itself, and that of a caller takes effect once if it is repeated with its key
  await eventually(() => entriesOf("payer", "slow payee"))
    .toEqual([[["payment", -1], ["payment committed", 0]], [["payment", 1]]])
  await a.ask("transfer", "gift", "giver", "slow taker")
  expect(await entriesOf("giver", "slow taker")).toEqual([[["gift", -1]], [["gift", 1]]])

  // only unfinished work runs again, a task keeps its key, and each call of an actor takes effect once
  const unfinished = [...mails.map((id) => `${id} mail`), ...trips.map((id) => `${id} last`), "working held"]
  expect(begunAt(nodes)).toEqual([...unfinished, "part of gift", "part of payment"].toSorted())
  for (const name of ["retrying mail", "running mail"]) {
    const keys = attemptsAt([...old, ...nodes]).filter(({ began }) => began === name).map(({ key }) => key)
    expect([...new Set(keys)]).toEqual([expect.any(String)])
  }
  const [notes] = await entriesOf("notes")
  expect(notes.map(([name]) => name).toSorted()).toEqual(
    [...unfinished, ...trips.map((id) => `${id} first`)].toSorted()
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
