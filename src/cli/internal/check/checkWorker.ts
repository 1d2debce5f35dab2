/** The entry of a worker thread that checks its part of a model. */
import * as Effect from "effect/Effect"
import { parentPort, workerData } from "node:worker_threads"
import { start, startSystem } from "../../../lab/checker/Checker.js"
import { serve } from "../../../lab/checker/Workers.js"
import { build } from "../../../lab/model/Entry.js"
import { entryOf, modelsAgain } from "../models/modelOptions.js"
import type { Work } from "./threads.js"

// only `threads.ts` starts this file, with a Work
const { model, mutant, own, parameters, settings } = workerData as Work
const port = parentPort
if (port !== null) {
  const entry = await Effect.runPromise(Effect.flatMap(modelsAgain(model, own), (models) => entryOf(models, model)))
  build(
    entry,
    { parameters, mutant },
    {
      actions: (model) => serve(start(model, settings), port),
      system: (model) => serve(startSystem(model, settings), port)
    }
  )
}
