/**
 * A thread that runs a node, connected to the others by a mesh of ports. It ends with the Scope. If it dies earlier,
 * the command ends.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Worker } from "node:worker_threads"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import type * as Network from "../../../network/Network.js"
import { CheckFailed } from "../../Errors.js"
import { endCommand } from "./exit.js"

/** `told` is copied, except for its ports. */
export const nodeThread = (
  entry: URL,
  told: { readonly peers: Network.WorkersOptions["peers"] }
): Effect.Effect<Worker, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const worker = new Worker(entry, { workerData: told, transferList: Object.values(told.peers) })
      worker.on(
        "error",
        (error) => endCommand(new CheckFailed({ message: `the thread of a node has ended: ${reasonOf(error)}` }))
      )
      return worker
    }),
    (worker) => Effect.promise(() => worker.terminate())
  )
