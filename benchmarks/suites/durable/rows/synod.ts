/** The workloads on one node with default options. */
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Stream from "effect/Stream"
import { fileURLToPath } from "node:url"
import { GCProfiler } from "node:v8"
import { ActorNode, DurableActors } from "synod/durable"
import { freePort } from "../../../harness/Ports.js"
import { treeCpuSeconds, writtenBytes } from "../../../harness/ProcessTree.js"
import type { Round, Started } from "../../../harness/Suite.js"
import { spawnLeashed } from "../../replicated/processes.js"
import { ownMegabytes } from "../embedded.js"
import { randomBelow } from "../workload.js"
import { cityOf, createOrders, matches, Order } from "./orders.js"
import { type Call, overHttp, pageRows, raising } from "./seats.js"
import { calls, Show } from "./show.js"
import { prepare, settingsOf, type Store } from "./stores.js"

const embedded = async (store: Store, type: typeof Order | typeof Show) => {
  const { place, remove, server } = await prepare(store)
  const runtime = ManagedRuntime.make(ActorNode.layer([type], settingsOf(store, place)))
  const call: Call = (verb, number) => runtime.runPromise(calls[verb](number))
  const total = (read: (pid: number) => number | undefined): number =>
    (read(process.pid) ?? 0) + (server === undefined ? 0 : read(server) ?? 0)
  const costs = () => ({ seconds: total(treeCpuSeconds), written: total(writtenBytes) })
  return { runtime, call, costs, stop: () => runtime.dispose().finally(remove) }
}

export const change = async (store: Store, rows: number): Promise<Started> => {
  const { call, costs, stop } = await embedded(store, Show)
  const raise = await raising(call, rows)
  // the work that a store does in the background after a round counts for the next one
  let last = costs()
  const run = async (n: number): Promise<Round> => {
    const round = await raise(n)
    const before = last
    last = costs()
    const each = (name: keyof typeof last): number => (last[name] - before[name]) / n
    const figures = { "bytes written": each("written") }
    return { ...round, value: 1e6 * each("seconds"), figures }
  }
  return { run, stop }
}

export const changeOverHttp = async (store: Store, rows: number): Promise<Started> => {
  const { place, remove } = await prepare(store)
  const port = await freePort()
  const server = fileURLToPath(new URL("server.js", import.meta.url))
  const node = spawnLeashed(process.execPath, [server, store, place, String(port)])
  return overHttp(port, rows, () => node.stop().finally(remove))
}

/** The checksum counts the queries that have found exactly the orders of their city. */
export const find = async (store: Store, actors: number): Promise<Started> => {
  const { runtime, stop } = await embedded(store, Order)
  await runtime.runPromise(createOrders(actors))
  const query = async (city: string) =>
    Array.from(await runtime.runPromise(Stream.runCollect(DurableActors.find(Order, "city", { equals: city }))))
  await query("")
  const next = randomBelow(actors)
  const run = async (n: number): Promise<Round> => {
    let right = 0
    const began = performance.now()
    for (let i = 0; i < n; i++) {
      const city = cityOf(next(), actors)
      const found = await query(city)
      const own = found.filter(({ id, state }) => state.city === city && cityOf(Number(id), actors) === city)
      if (found.length === matches && new Set(own.map(({ id }) => id)).size === matches) right++
    }
    return { operations: n, checksum: String(right), value: (performance.now() - began) / n }
  }
  return { run, stop }
}

/**
 * The only round writes `n` rows, changes random ones, and reads all in pages. The checksum is the sum of the prices
 * without the changes. The heap is largest right before a garbage collection.
 */
export const heap = async (store: Store): Promise<Started> => {
  const { call, runtime, stop } = await embedded(store, Show)
  const run = async (n: number): Promise<Round> => {
    const profiler = new GCProfiler()
    profiler.start()
    const raise = await raising(call, n)
    let sum = -(await raise(Math.ceil(n / 100))).operations
    for (let from = 0; from < n; from += pageRows) sum += await runtime.runPromise(calls.sum(from))
    const resident = ownMegabytes()
    globalThis.gc?.()
    const { heapUsed } = process.memoryUsage()
    const peaks = profiler.stop().statistics.map(({ beforeGC }) => beforeGC.heapStatistics.usedHeapSize)
    const figures = { "MB of live heap at the end": heapUsed / 1e6, "MB of the process at the end": resident }
    return { operations: n, checksum: String(sum), value: Math.max(heapUsed, ...peaks) / 1e6, figures }
  }
  return { run, stop }
}
