/** One host on PostgreSQL, with the defaults of `ActorNode.layer`. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as References from "effect/References"
import { Client } from "pg"
import { ActorNode, DurableActor } from "synod/durable"
import { freePort } from "../../../harness/Ports.js"
import type { Started } from "../../../harness/Suite.js"
import * as Postgres from "../../commit/postgres.js"
import { type Traffic, transferring } from "../bank.js"
import { Add, add, Counter } from "../counter.js"
import { Account, balance, transfer } from "../transfer.js"
import { counting, type Shape } from "../workload.js"
import { countingProxy } from "./proxy.js"

const urlOf = (port: number): string => `postgres://synod@127.0.0.1:${port}/postgres`

const hostAt = async (port: number) => {
  const node = ActorNode.layer([Account, Counter], {
    postgresUrl: urlOf(port),
    listen: `127.0.0.1:${await freePort()}`
  })
  const host = ManagedRuntime.make(Layer.provide(node, Layer.succeed(References.MinimumLogLevel, "Warn")))
  await host.runPromise(balance("probe"))
  return host
}

/** Makes `earlier` transfers before the first round. A snapshot like that of `pg_dump` begins before them, and stays. */
export const start = async (traffic: Traffic, earlier = 0, hasSnapshot = false): Promise<Started> => {
  const server = await Postgres.start({ fsync: true })
  const host = await hostAt(server.port)
  const dump = new Client(urlOf(server.port))
  await dump.connect()
  if (hasSnapshot) await dump.query("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT FROM synod_actors.actors")
  const run = transferring({
    transfer: (order) => host.runPromise(transfer(order)),
    balance: (id) => host.runPromise(balance(id))
  }, traffic)
  await run(earlier)
  return { run, stop: () => dump.end().then(() => host.dispose()).finally(server.stop) }
}

export const asks = async (shape: Shape): Promise<Started> => {
  const server = await Postgres.start({ fsync: true })
  const host = await hostAt(server.port)
  return { run: counting((id) => host.runPromise(add(id)), shape), stop: () => host.dispose().finally(server.stop) }
}

/** A round stores counters, and asks each at a new host. Its value is the median, which leaves out the heartbeats. */
export const roundTrips = async (): Promise<Started> => {
  const server = await Postgres.start({ fsync: true })
  const proxy = await countingProxy(server.port)
  let keys = 0
  const askAll = async (n: number) => {
    const host = await hostAt(proxy.port)
    const trips: Array<number> = []
    let sum = 0
    for (let id = 0; id < n; id++) {
      const [before, key] = [proxy.count(), String(keys++)]
      sum += await host.runPromise(
        Effect.flatMap(DurableActor.ref(Counter, String(id)), (ref) => DurableActor.ask(ref, new Add(), { key }))
      )
      trips.push(proxy.count() - before)
    }
    await host.dispose()
    return { sum, median: trips.toSorted((a, b) => a - b)[n >> 1]! }
  }
  return {
    run: async (n) => {
      const [first, second] = [await askAll(n), await askAll(n)]
      return { operations: n, checksum: String(second.sum - first.sum), value: second.median }
    },
    stop: () => {
      proxy.close()
      server.stop()
    }
  }
}
