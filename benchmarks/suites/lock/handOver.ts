/**
 * Sixteen fibers of one process that want the same lock: with a cohort of this package, and with Effect's semaphore,
 * which is not fair.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import { rmSync } from "node:fs"
import * as Network from "synod/network/Network"
import { DistributedLock } from "synod/services/DistributedLock"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"
import { callers } from "./Client.js"

type WithLock = (body: Effect.Effect<void>) => Effect.Effect<void, unknown>

/** A microtask. `Effect.yieldNow` would take a turn of the event loop, which costs more than a hand-over. */
const pause = Effect.promise(() => Promise.resolve())

/** The others come to wait while one is inside. */
const fibers = (withLock: WithLock) => async (n: number) => {
  let done = 0
  const section = withLock(Effect.andThen(pause, Effect.sync(() => void done++)))
  const fiber = Effect.replicateEffect(Effect.andThen(section, pause), Math.floor(n / callers), { discard: true })
  await Effect.runPromise(Effect.all(Array.from({ length: callers }, () => fiber), {
    concurrency: "unbounded",
    discard: true
  }))
  return { operations: n, checksum: String(done) }
}

export const cohort = async (): Promise<Started> => {
  const directory = temporaryFolder("cohort")
  const scope = Effect.runSync(Scope.make())
  const live = DistributedLock.layer().pipe(
    Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
    Layer.provide([Network.layerMemory(), Storage.layerFile({ directory })])
  )
  const locks = Context.get(await Effect.runPromise(Layer.buildWithScope(live, scope)), DistributedLock)
  return {
    run: fibers((body) => locks.withLock("x", { fairness: { cohort: 10_000 }, onSessionLost: "signal" })(() => body)),
    stop: async () => {
      await Effect.runPromise(Scope.close(scope, Exit.void))
      rmSync(directory, { recursive: true })
    }
  }
}

export const semaphore = (): Promise<Started> => {
  const one = Semaphore.makeUnsafe(1)
  return Promise.resolve({ run: fibers((body) => one.withPermits(1)(body)) })
}
