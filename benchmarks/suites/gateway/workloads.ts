/** The workloads. Each server has a process of its own. */
import type { Started } from "../../harness/Suite.js"
import { startRestate } from "../durable/peers.js"
import { pause, type Shape } from "../durable/workload.js"
import { caller, keyed } from "./asks.js"
import { ackLengthOfClient, Audience } from "./Audience.js"
import { type Server, startServer } from "./process.js"

const atOnce = 50

const repeat = async (times: number, action: (i: number) => Promise<unknown>): Promise<void> => {
  let next = 0
  await Promise.all(Array.from({ length: atOnce }, async () => {
    while (next < times) await action(next++)
  }))
}

const withCpu = ({ costs }: Server, started: Started): Started => ({
  ...started,
  run: async (n) => {
    const before = await costs()
    const round = await started.run(n)
    return { ...round, figures: { "CPU µs of the server": ((await costs()).cpuMicros - before.cpuMicros) / n } }
  }
})

export const asks = async (kind: "gateway" | "app" | "direct" | "restate", shape: Shape): Promise<Started> => {
  if (kind === "restate") return keyed(await startRestate(), shape, (id) => `/counter/${id}/add`)
  const server = await startServer(kind)
  const pathOf = (id: string, key: string) => kind === "direct" ? `/${key}/${id}` : `/actors/Counter/${id}/Add`
  return withCpu(server, await keyed(server, shape, pathOf))
}

const clientsOf = (server: Server, ackLength: number) => {
  const { add, close } = caller(server.port, atOnce, (id) => `/actors/Counter/${id}/Announce`)
  const audience = new Audience(server.port, ackLength)
  const stop = () => {
    close()
    audience.close()
    return server.stop()
  }
  return { announce: add, audience, stop }
}

/** An event follows when all sockets have the one before it, so no frame carries two. */
export const broadcast = async (kind: "gateway" | "ws", sockets: number, acknowledges: boolean): Promise<Started> => {
  const server = await startServer(kind)
  const { announce, audience, stop } = clientsOf(
    server,
    kind === "gateway" ? ackLengthOfClient : acknowledges ? 0 : Infinity
  )
  if (kind === "gateway") await announce("0")
  await repeat(sockets, (i) => kind === "ws" ? audience.listen() : audience.watch(`user-${i}`, ["0"]))
  const run = async (n: number) => {
    if (n % sockets !== 0) throw new RangeError(`the operations must be a multiple of ${sockets}`)
    const before = audience.events
    for (let sent = sockets; sent <= n; sent += sockets) {
      await announce("0")
      await audience.until(before + sent)
    }
    return { operations: n, checksum: String(audience.events - before) }
  }
  return withCpu(server, { run, stop })
}

/** A gateway renews each subscription twice in this time. */
const idleMillis = 12_000

/** Each actor has ten watchers. An event of each actor at the end shows that all of them still watch. */
export const idle = (onSocket: number): Started => ({
  run: async (watchers) => {
    const server = await startServer("idle")
    const { announce, audience, stop } = clientsOf(server, ackLengthOfClient)
    const actors = Math.ceil(watchers / 10)
    const announceAll = () => repeat(actors, (i) => announce(String(i)))
    const idsOf = (socket: number) => Array.from({ length: onSocket }, (_, i) => `${(socket * onSocket + i) % actors}`)
    try {
      await announceAll()
      const empty = await server.costs()
      await repeat(watchers / onSocket, (i) => audience.watch(`user-${i}`, idsOf(i)))
      const before = await server.costs()
      await pause(idleMillis)
      const after = await server.costs()
      const { heapBytes } = await server.costs({ collects: true })
      await announceAll()
      await audience.until(watchers)
      if ((await server.costs()).reads === after.reads) throw new Error("no actor has slept, or no read is counted")
      const figures = {
        "MB before the watchers": empty.residentBytes / 1e6,
        "MB of live heap": heapBytes / 1e6,
        "reads of the store": after.reads - before.reads
      }
      return { operations: watchers, checksum: String(audience.events), value: after.residentBytes / 1e6, figures }
    } finally {
      await stop()
    }
  }
})
