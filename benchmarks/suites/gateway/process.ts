/** Both ends of the channel to the process of a server, which reports its own costs. */
import { fork } from "node:child_process"
import { once } from "node:events"
import { rmSync } from "node:fs"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePort } from "../../harness/Ports.js"

interface Costs {
  readonly cpuMicros: number
  readonly residentBytes: number
  readonly heapBytes: number
  /** Calls of the store's `get` and `scan`. */
  readonly reads: number
}

/**
 * `idle` is a gateway whose actors sleep soon. `app` is one in Effect's server, and `direct` is the node without any.
 * `stream` and `calls` are the ways in which a job can pass on tokens.
 */
export type Kind = "gateway" | "idle" | "app" | "direct" | "ws" | "stream" | "calls"

const modules: { readonly [kind in Kind]?: string } = {
  ws: "bare.js",
  stream: "tokens/server.js",
  calls: "tokens/server.js"
}

export const report = (reads: () => number): void => {
  process.on("disconnect", () => process.exit()).on("message", (collects) => {
    if (collects === true) globalThis.gc!()
    const [{ system, user }, { heapUsed, rss }] = [process.cpuUsage(), process.memoryUsage()]
    process.send!({ cpuMicros: system + user, residentBytes: rss, heapBytes: heapUsed, reads: reads() } satisfies Costs)
  }).send!("ready")
}

export const startServer = async (kind: Kind) => {
  const [folder, port] = [temporaryFolder("gateway"), await freePort()]
  const module = new URL(modules[kind] ?? "server.js", import.meta.url)
  const child = fork(module, [String(port), kind, folder], { stdio: ["ignore", 2, 2, "ipc"] })
  const ended = once(child, "exit")
  const failure = ended.then(([code]) => Promise.reject(new Error(`the server has ended with ${code}`)))
  const answer = () => Promise.race([once(child, "message"), failure])
  await answer()
  return {
    port,
    costs: async ({ collects = false } = {}): Promise<Costs> => {
      child.send(collects)
      return (await answer())[0]
    },
    stop: async () => {
      if (child.connected) child.disconnect()
      await ended
      rmSync(folder, { recursive: true, force: true })
    }
  }
}

export type Server = Awaited<ReturnType<typeof startServer>>
