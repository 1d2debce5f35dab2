/** A copy of the shared store for each node, which lags as far as `ActorStoreService` allows. */
import * as Effect from "effect/Effect"
import { makeMemory } from "../../../src/durable/actors/internal/stores/memory.js"
import type { ActorStoreService } from "../../../src/durable/actors/internal/stores/types.js"
import { hasWrites } from "../../../src/protocols/durable-actors/Rows.js"

export class LaggingReplicas {
  /** All writes must go through it. */
  readonly primary: ActorStoreService
  private readonly log: Array<(copy: ActorStoreService) => Effect.Effect<unknown, unknown>> = []
  private readonly copies = new Map<string, { readonly store: ActorStoreService; applied: number }>()

  constructor(memory: ActorStoreService) {
    this.primary = {
      ...memory,
      coordinate: (writes, claims) =>
        Effect.tap(memory.coordinate(writes, claims), () => Effect.sync(() => {
          if (writes.length + claims.length > 0) this.log.push((copy) => copy.coordinate(writes, claims))
        })),
      commit: (batches) =>
        Effect.tap(memory.commit(batches), (verdicts) => Effect.sync(() => {
          const written = batches.filter((batch, i) => verdicts[i] === "Committed" && hasWrites(batch))
          if (written.length > 0) this.log.push((copy) => copy.commit(written))
        }))
    }
  }

  get position(): number {
    return this.log.length
  }

  /** Returns the copy of a node, which has reached at least this position. */
  at(node: string, position = 0): ActorStoreService {
    const copy = this.copies.get(node) ?? { store: Effect.runSync(makeMemory(this.primary)), applied: 0 }
    this.copies.set(node, copy)
    this.replay(copy.store, copy.applied, position)
    copy.applied = Math.max(copy.applied, position)
    return copy.store
  }

  /** Applies the writes between two positions to a store. */
  replay(store: ActorStoreService, from: number, to: number): void {
    for (const write of this.log.slice(from, to)) Effect.runSync(write(store))
  }
}
