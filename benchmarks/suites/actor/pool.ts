/** Jobs on a pool of actors with a thread each, and on plain workers. Each thread gets the same number of jobs. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { once } from "node:events"
import { Worker } from "node:worker_threads"
import { Actor, ActorRef, ActorSystem, ActorThread, Router } from "synod"
import type { Round, Started } from "../../harness/Suite.js"
import { compute } from "./job.js"

export class Compute extends Actor.Request("Compute", { payload: { n: Schema.Int }, success: Schema.Int }) {}

const Computer = ActorThread.make(
  import.meta.url,
  Actor.make("Computer", { messages: [Compute], initial: () => 0 }).on({
    Compute: (done, { n }) => Actor.reply(compute(n), done + 1)
  })
)

const round = (results: ReadonlyArray<number>): Round => ({
  operations: results.length,
  checksum: String(results.reduce((a, b) => a ^ b, 0))
})

export const actors = async (size: number): Promise<Started> => {
  const runtime = ManagedRuntime.make(Layer.merge(ActorSystem.layerLocal(), Layer.effect(Scope.Scope, Effect.scope)))
  const pool = await runtime.runPromise(Router.pool(Computer, { size, strategy: "round-robin" }))
  const ask = (n: number) => ActorRef.ask(pool, new Compute({ n }), { timeout: "1 minute" })
  return {
    run: (n) =>
      runtime.runPromise(Effect.all(Array.from({ length: n }, (_, i) => ask(i)), { concurrency: "unbounded" }))
        .then(round),
    stop: () => runtime.dispose()
  }
}

export const workers = (size: number): Started => {
  const all = Array.from(
    { length: size },
    () => new Worker(new URL("job.js", import.meta.url), { workerData: "plain", execArgv: [] })
  )
  return {
    run: async (n) => {
      const results: Array<number> = []
      await Promise.all(all.map(async (worker, first) => {
        for (let i = first; i < n; i += size) {
          worker.postMessage(i, [])
          results.push(Number((await once(worker, "message"))[0]))
        }
      }))
      return round(results)
    },
    stop: async () => void await Promise.all(all.map((worker) => worker.terminate()))
  }
}
