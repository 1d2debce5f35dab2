/** Effect's `PersistedQueue` in the process of the client, with the defaults of `ActorNode.layer` and of the store. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import { ActorNode } from "synod/durable"
import * as ActorQueues from "synod/durable/ActorQueues"
import type { Started } from "../../../harness/Suite.js"
import { prepare, settingsOf, type Store } from "../rows/stores.js"
import { offering, shape } from "./workload.js"

export const start = async (store: Store, hasIds: boolean): Promise<Started> => {
  const { place, remove } = await prepare(store)
  const node = ActorNode.layer([ActorQueues.store()], settingsOf(store, place))
  const host = ManagedRuntime.make(Layer.provide(node, Layer.succeed(References.MinimumLogLevel, "Warn")))
  const queue = await host.runPromise(PersistedQueue.make({ name: "items", schema: Schema.Int }))
  const { handle, runOn } = offering(hasIds)
  // `take` returns when it has settled its item
  const worker = Effect.forever(Effect.map(queue.take((item) => Effect.succeed(item)), handle), { disableYield: true })
  const stopping = new AbortController()
  const workers = host.runPromise(
    Effect.all(Array.from({ length: shape.workers }, () => worker), { concurrency: "unbounded" }),
    { signal: stopping.signal }
  )
  const run = runOn({ offer: (item, id) => host.runPromise(queue.offer(item, { id })) })
  const ended = workers.catch(() => {})
  return {
    run: (n) => Promise.race([run(n), workers.then(() => Promise.reject(new Error("the workers have ended")))]),
    stop: () => {
      stopping.abort()
      return ended.then(() => host.dispose()).finally(remove)
    }
  }
}
