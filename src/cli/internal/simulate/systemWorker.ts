/** The entry of a worker thread that runs chunks of seeds of the swarm on request. */
import * as Effect from "effect/Effect"
import { parentPort, workerData } from "node:worker_threads"
import { runRange } from "../../../swarm/run.js"
import type { Chunk } from "./pool.js"

parentPort?.on("message", (chunk: Chunk) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
  void Effect.runPromise(runRange(chunk, { trace: workerData === true })).then((all) => parentPort?.postMessage(all))
})
