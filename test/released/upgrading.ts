/** Three processes of node.fixture.mjs, each on the last release or on the present code, and clients that write to them. */
import { Effect } from "effect"
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { expect, onTestFinished } from "vitest"
import { freePort } from "../../benchmarks/harness/Ports.js"
import * as Postgres from "../../benchmarks/suites/commit/postgres.js"
import { childFlags } from "../flags.js"
import { repository } from "../repository.js"
import { unpackNodes } from "./support.js"

const lastRelease = "b86f029"

export type Store = "one folder" | "Raft" | "PostgreSQL"

const names = ["a", "b", "c"] as const

type Name = typeof names[number]

/** The beginning of an activity, a task or a held part. A task has its idempotency key. */
interface Attempt {
  readonly began: string
  readonly key?: string
}

type Answer = { readonly id: number; readonly value?: unknown; readonly error?: string }

export type Node = ReturnType<typeof spawnNode>

const spawnNode = (program: string, env: NodeJS.ProcessEnv) => {
  const child = fork(program, { env, execArgv: childFlags, silent: true })
  const waiting = new Map<number, (answer: Answer) => void>()
  const ended = once(child, "close")
  let lastId = 0

  const node = {
    output: "",
    hasEnded: false,
    takesCommands: false,
    attempts: [] as Array<Attempt>,
    /** Runs one of the `commands` of node.fixture.mjs. Rejects if it fails, or if the process ends first. */
    ask: async <A = unknown>(name: string, ...args: ReadonlyArray<string>): Promise<A> => {
      if (!node.takesCommands) throw new Error(`the node takes no commands:\n${node.output}`)
      const id = ++lastId
      const { error, value } = await new Promise<Answer>((resolve) => {
        waiting.set(id, resolve)
        child.send({ id, name, args }, () => {})
      })
      waiting.delete(id)
      if (error !== undefined) throw new Error(`${name} ${args.join(" ")}: ${error}`)
      return value as A
    },
    isReady: () => node.ask<boolean>("isReady").catch(() => false),
    /** Returns the exit status, or null after SIGKILL. */
    stop: async (signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<number | null> => {
      child.kill(signal)
      return (await ended)[0]
    }
  }

  for (const stream of [child.stdout, child.stderr]) stream!.on("data", (text) => node.output += text)
  child.on("message", (message: Answer | Attempt) => {
    if ("id" in message) waiting.get(message.id)?.(message)
    else if (message.began === "serving") node.takesCommands = true
    else node.attempts.push(message)
  })
  child.on("close", () => {
    node.hasEnded = true
    node.takesCommands = false
    for (const [id, resolve] of waiting) resolve({ id, error: "the process has ended" })
  })
  return node
}

/** Repeats `read` until an assertion holds. */
export const eventually = <A>(read: () => A) => expect.poll(read, { timeout: 120_000, interval: 100 })

const settingsOn = async (store: Store, folder: string): Promise<(name: Name) => NodeJS.ProcessEnv> => {
  if (store === "one folder") return (name) => ({ SYNOD_DATA: join(folder, name) })
  if (store === "Raft") {
    const addresses: Array<string> = []
    for (const name of names) addresses.push(`${name}=127.0.0.1:${await freePort()}`)
    return (name) => ({ SYNOD_ID: name, SYNOD_PEERS: addresses.join(), SYNOD_DATA: join(folder, name) })
  }
  const { host, port, stop, username } = await Postgres.start()
  onTestFinished(stop)
  return () => ({ SYNOD_POSTGRES_URL: `postgres://${username}@${host}:${port}/postgres`, SYNOD_LISTEN: "127.0.0.1:0" })
}

/** Makes an empty store. Its nodes are killed at the end of the test, and a failed test prints their output. */
export const makeCluster = async (store: Store) => {
  // the bundle finds the native packages only inside the checkout
  const parent = join(repository, "build", "released")
  mkdirSync(parent, { recursive: true })
  const folder = mkdtempSync(join(parent, "upgrade-"))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const bundle = unpackNodes(lastRelease, folder)
  const settingsOf = await settingsOn(store, folder)

  const start = (version: "old" | "new", name: Name, variables: NodeJS.ProcessEnv = {}): Node => {
    const shared = { SYNOD_PARTITIONS: "8", SYNOD_HANDOVER_TIMEOUT: "2s", SYNOD_LOST_AFTER: "5s", NO_COLOR: "1" }
    const given = { ...version === "old" && { SYNOD_CREATE: "true" }, ...shared, ...settingsOf(name), ...variables }
    const env = { PATH: process.env["PATH"], XDG_STATE_HOME: folder, ...given }
    const node = spawnNode(version === "old" ? bundle : join(repository, "test/released/node.fixture.mjs"), env)
    onTestFinished(async ({ task }) => {
      await node.stop("SIGKILL")
      if (task.result?.state !== "fail") return
      process.stderr.write(`the ${version} node ${name}:\n${node.output.slice(-4_000)}\n`)
    })
    return node
  }

  const startAll = (version: "old" | "new", variables?: NodeJS.ProcessEnv) =>
    whenReady(names.map((name) => start(version, name, variables)))

  return { folder, start, startAll }
}

export const whenReady = async (nodes: ReadonlyArray<Node>): Promise<ReadonlyArray<Node>> => {
  for (const node of nodes) {
    await eventually(async () => node.hasEnded || await node.isReady()).toBe(true)
    expect(node.hasEnded, node.output).toBe(false)
  }
  return nodes
}

export const stopAll = async (nodes: ReadonlyArray<Node>, signal: "SIGTERM" | "SIGKILL" = "SIGTERM") => {
  const statuses = await Promise.all(nodes.map((node) => node.stop(signal)))
  expect(statuses).toEqual(nodes.map(() => signal === "SIGTERM" ? 0 : null))
}

export type Entry = readonly [name: string, cents: number]

const accounts = ["ann", "bob", "cid", "dan", "eve", "fay", "gus"]

/** Clients that move a cent between two accounts in a transaction, and then put its name into the key-value store. */
export const makeClients = () => {
  const transfers: Array<readonly [name: string, from: string, to: string]> = []
  const moved = new Set<string>()
  const stored = new Set<string>()
  const stops: Array<() => Promise<void>> = []

  const write = async (node: Node) => {
    const n = transfers.length
    const transfer = [`transfer ${n}`, accounts[n % accounts.length]!, accounts[(n + 3) % accounts.length]!] as const
    transfers.push(transfer)
    await node.ask("transfer", ...transfer)
    moved.add(transfer[0])
    await node.ask("put", transfer[0])
    stored.add(transfer[0])
  }

  /**
   * Writes through some nodes until they end, or until an audit. Returns a function that waits until each has confirmed
   * ten more writes.
   */
  const keepWriting = (nodes: ReadonlyArray<Node>) => {
    const confirmed = nodes.map(() => 0)
    const stopping = new AbortController()
    const loops = nodes.map(async (node, i) => {
      while (!node.hasEnded && !stopping.signal.aborted) {
        await write(node).then(() => confirmed[i]!++, () => {})
        await Effect.runPromise(Effect.sleep(50))
      }
    })
    stops.push(async () => {
      stopping.abort()
      await Promise.all(loops)
    })
    return () => Promise.all(confirmed.map((count, i) => eventually(() => confirmed[i]).toBeGreaterThan(count + 10)))
  }

  /** Returns the entries of each transfer that has any, as account and cents. */
  const booked = async (node: Node) => {
    const found: Record<string, Array<Entry>> = {}
    for (const account of accounts) {
      for (const [name, cents] of await node.ask<Array<Entry>>("entries", account)) {
        found[name] = [...found[name] ?? [], [account, cents] as const].toSorted((a, b) => a[1] - b[1])
      }
    }
    return found
  }

  const entriesOf = (some: typeof transfers) =>
    Object.fromEntries(some.map(([name, from, to]) => [name, [[from, -1], [to, 1]]]))

  /** Each confirmed write is present. Repeating all transfers with their keys leaves each whole and once, so the sum is 0. */
  const audit = async (node: Node) => {
    await Promise.all(stops.map((stop) => stop()))
    expect(await booked(node)).toMatchObject(entriesOf(transfers.filter(([name]) => moved.has(name))))
    expect(await node.ask("keys")).toEqual(expect.arrayContaining([...stored]))
    await Promise.all(transfers.map((transfer) => node.ask("transfer", ...transfer)))
    expect(await booked(node)).toEqual(entriesOf(transfers))
  }

  return { audit, keepWriting }
}
