/** Counts what all nodes of a simulated cluster send, sync and commit. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { ActorStore, Network, Storage } from "synod"

export interface Counts {
  readonly messages: number
  readonly bytes: number
  readonly syncs: number
  readonly commits: number
}

export const makeMeter = () => {
  const journals: Array<Storage.Journal> = []
  let commits = 0

  const storage = Layer.effect(
    Storage.Storage,
    Effect.map(Storage.Storage, (inner): Storage.StorageService => ({
      ...inner,
      open: (options) => Effect.tap(inner.open(options), (journal) => Effect.sync(() => journals.push(journal)))
    }))
  )

  const store = Layer.effect(
    ActorStore.ActorStore,
    Effect.map(ActorStore.ActorStore, (inner): ActorStore.ActorStore["Service"] => ({
      ...inner,
      commit: (batches) => Effect.tap(inner.commit(batches), Effect.sync(() => commits++))
    }))
  )

  /** The simulated nodes share the counters of one network, so any node can read them. */
  const read = Effect.map(
    Effect.flatMap(Network.Network, ({ stats }) => stats),
    ({ bytesSent, sent }): Counts => ({
      messages: sent,
      bytes: bytesSent,
      syncs: journals.reduce((sum, journal) => sum + journal.stats().batches, 0),
      commits
    })
  )

  return { storage, store, read }
}

export type Meter = ReturnType<typeof makeMeter>
