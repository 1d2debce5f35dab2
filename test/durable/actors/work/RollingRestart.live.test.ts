/**
 * Three processes on PostgreSQL are restarted with SIGTERM, while each kind of work has tasks of 20 s and a trickle of short ones.
 * With `--silent=false`, it prints the largest delays. Measure them on an idle machine, with the default SYNOD_LOST_AFTER=2500ms.
 */
import { Console, Effect } from "effect"
import { fork } from "node:child_process"
import { once } from "node:events"
import process from "node:process"
import { expect, it, onTestFinished, vi } from "vitest"
import { binaries, start as startPostgres } from "../../../../benchmarks/suites/commit/postgres.js"
import { childFlags } from "../../../flags.js"
import { programOf } from "../../../program.js"

const kinds = ["job", "activity", "compensation", "item"]
const print = (text) => Effect.runSync(Console.log(text))
const until = (check) => vi.waitFor(check, { timeout: 120_000, interval: 50 })

it.skipIf(binaries() === undefined)("a rolling restart repeats no task, and new tasks do not wait for it", async () => {
  const postgres = await startPostgres()
  onTestFinished(() => postgres.stop())
  const program = await programOf(new URL("host.fixture.ts", import.meta.url))
  const env = {
    SYNOD_LOST_AFTER: "8s",
    ...process.env,
    SYNOD_POSTGRES_URL: `postgres://${postgres.username}@127.0.0.1:${postgres.port}/postgres`,
    SYNOD_SECRET: "s".repeat(32),
    SYNOD_NETWORK: "postgres",
    SYNOD_PARTITIONS: "16",
    SYNOD_HANDOVER_TIMEOUT: "45s"
  }

  const tasks = new Map()
  const select = (isChosen) => [...tasks.values()].filter(isChosen)
  /** The hosts that get new tasks, as from a load balancer. */
  const serving = []
  const launch = async () => {
    const child = fork(program, { env, execArgv: childFlags, silent: true })
    onTestFinished(() => void child.kill("SIGKILL"))
    for (const output of [child.stdout, child.stderr]) {
      output.on("data", (text) => /declined/.test(text) || print(`${child.pid}: ${text}`))
    }
    child.on("message", ({ event, id }) => {
      if (event === "ready") serving.push(child)
      else tasks.get(id)[event].push({ host: child, at: performance.now() })
    })
    await until(() => expect(serving).toContain(child))
  }
  const begin = (speed, kind, via) => {
    const id = `${speed}-${kind}-${tasks.size}`
    const task = { id, kind, speed, via, at: performance.now(), accepted: [], refused: [], started: [], ended: [] }
    tasks.set(id, task)
    via.send({ id, kind })
    return task
  }

  /** Begins slow tasks until this host runs a new one of each kind. */
  const occupy = async (host) => {
    for (let missing = kinds, rounds = 0; missing.length > 0; rounds++) {
      expect(rounds, `the host gets no slow task of ${missing}`).toBeLessThan(12)
      const fresh = missing.flatMap((kind) => serving.map((via) => begin("slow", kind, via)))
      await until(() => expect(fresh.filter(({ started }) => started.length === 0).map(({ id }) => id)).toEqual([]))
      missing = missing.filter((kind) => !fresh.some((task) => task.kind === kind && task.started[0].host === host))
    }
  }

  await Promise.all([launch(), launch(), launch()])
  let turn = 0
  const trickle = setInterval(
    () => kinds.forEach((kind) => begin("short", kind, serving[turn++ % serving.length])),
    1_000
  )
  onTestFinished(() => clearInterval(trickle))

  for (const host of serving.slice()) {
    await occupy(host)
    serving.splice(serving.indexOf(host), 1)
    const unanswered = ({ accepted, refused, via }) => via === host && accepted.length + refused.length === 0
    await until(() => expect(select(unanswered).length).toBe(0))

    const signalledAt = performance.now()
    host.kill("SIGTERM")
    // that is the status of an interrupted `runMain`
    expect(await once(host, "exit")).toEqual([130, null])

    const lastEnd = Math.max(...select(({ ended }) => ended[0]?.host === host).map(({ ended }) => ended[0].at))
    const next = select(({ at }) => at > signalledAt).slice(0, 5 * kinds.length)
    const prompt = next.filter(({ started }) => started[0]?.at < lastEnd)
    expect(prompt.length, "the new tasks that have started while the host still worked").toBe(5 * kinds.length)
    await launch()
  }
  clearInterval(trickle)

  const idsOf = (isChosen) => select(isChosen).map(({ id }) => id)
  await until(() => expect(idsOf(({ ended, refused }) => ended.length + refused.length === 0)).toEqual([]))
  for (const kind of kinds) {
    const delays = select((task) => task.kind === kind).map(({ at, started }) => started[0]?.at - at)
    print(`${kind}: ${delays.length} tasks, and the largest delay is ${Math.round(Math.max(...delays))} ms`)
  }
  expect(idsOf(({ refused }) => refused.length > 0)).toEqual([])
  expect(idsOf(({ started }) => started.length !== 1)).toEqual([])
}, 600_000)
