/** The entry of a worker thread that runs chunks of seeds of the swarm on request. */
import * as Effect from "effect/Effect"
import { parentPort, workerData } from "node:worker_threads"
import type { Chunk } from "../../src/cli/internal/simulate/pool.js"
import { type Options, runRange } from "./run.js"

const options: Options = workerData

parentPort?.on("message", (chunk: Chunk) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
  void Effect.runPromise(runRange(chunk, options)).then((all) => parentPort?.postMessage(all))
})
