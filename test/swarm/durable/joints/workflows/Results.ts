/**
 * Follows the successes of activities to the store. A body gets one before it is durable, so that it can name the next start.
 * Nothing may begin until the store has answered for it.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Buffer } from "node:buffer"
import { DurableActors } from "../../../../../src/durable/actors/DurableActors.js"
import type { ActorStoreService } from "../../../../../src/durable/actors/internal/stores/types.js"
import type { Process } from "../../../../../src/lab/testing/internal/Process.js"

export class Results {
  /** Those for which no host has heard `Committed`. A process is one that still waits for its first answer. */
  private readonly unconfirmed = new Map<string, Process | "doubtful" | "unsent">()

  add(result: string): void {
    this.unconfirmed.set(result, "unsent")
  }

  mayBeLost(result: string): boolean {
    return this.unconfirmed.has(result)
  }

  /** True if this process cannot know that the result is stored. */
  isAheadAt(process: Process, result: string): boolean {
    const state = this.unconfirmed.get(result)
    return state === "unsent" || state === process
  }

  /** Watches the commits of a host. */
  layerAt(process: Process): Layer.Layer<never, never, DurableActors> {
    const { unconfirmed } = this
    const watched = (commit: ActorStoreService["commit"]): typeof commit => (batches, identity) => {
      const found = [...unconfirmed.keys()].flatMap((result) => {
        const text = JSON.stringify({ value: result })
        const at = batches.findIndex(({ writes }) =>
          writes.some(({ value }) => value && Buffer.from(value).includes(text))
        )
        return at < 0 ? [] : [{ at, result }]
      })
      for (const { result } of found) if (unconfirmed.get(result) === "unsent") unconfirmed.set(result, process)
      return Effect.onExit(commit(batches, identity), (exit) =>
        Effect.sync(() => {
          for (const { at, result } of found) {
            if (exit._tag === "Success" && exit.value[at] === "Committed") unconfirmed.delete(result)
            else if (unconfirmed.has(result)) unconfirmed.set(result, "doubtful")
          }
        }))
    }
    return Layer.effectDiscard(
      Effect.map(DurableActors, ({ env: { store } }) => Object.assign(store, { commit: watched(store.commit) }))
    )
  }
}
