/** The entry of a worker thread that runs chunks of seeds on request. */
import * as Effect from "effect/Effect"
import { parentPort, workerData } from "node:worker_threads"
import { scenariosAgain } from "../models/scenarioOptions.js"
import type { Chunk } from "./pool.js"
import type { Work } from "./seeds.js"
import { runner } from "./seeds.js"

const work = workerData as Work // only `seeds.ts` starts this file, with a Work, and then sends Chunks
const { entries } = await Effect.runPromise(scenariosAgain(work.scenario, work.own))
const scenario = entries[work.scenario]!.open(work.parameters)
if (typeof scenario === "string") throw new RangeError(scenario)
const run = runner(work, scenario)
parentPort?.on("message", (chunk: Chunk) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
  parentPort?.postMessage(run(chunk))
})
