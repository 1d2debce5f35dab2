/** Counters that the process of their one node calls itself, without HTTP. */
import * as ManagedRuntime from "effect/ManagedRuntime"
import { readFileSync, rmSync } from "node:fs"
import { ActorNode } from "synod/durable"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"
import { add, Counter } from "./counter.js"
import { counting } from "./workload.js"

const start = async () => {
  const folder = temporaryFolder("durable")
  const runtime = ManagedRuntime.make(ActorNode.layer([Counter], { data: folder }))
  await runtime.runPromise(add("probe"))
  return {
    add: (id: string) => runtime.runPromise(add(id)),
    stop: () => runtime.dispose().finally(() => rmSync(folder, { recursive: true, force: true }))
  }
}

export const awake = async (ids: number): Promise<Started> => {
  const { add, stop } = await start()
  return { run: counting(add, { ids, inFlight: 64 }), stop }
}

/** The memory of the process without the files that it maps, which the system can take back. Linux tells it. */
export const ownMegabytes = (): number =>
  Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync("/proc/self/status", "latin1"))?.[1]) / 1_000

/** Creates `ids` actors, and then asks them in a scattered order. So most requests of a large store wake an actor. */
export const onDisk = async (ids: number): Promise<Started> => {
  const { add, stop } = await start()
  await counting(add, { ids, inFlight: 1_024 })(ids)
  const run = counting(add, { ids, inFlight: 64, initial: 1, stride: 7_919 })
  return { run: async (n) => ({ ...await run(n), figures: { "MB": ownMegabytes() } }), stop }
}
