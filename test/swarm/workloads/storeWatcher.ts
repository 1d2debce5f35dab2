/** A watcher of the store. It moves from member to member, and checks that its changes have no gap. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Change } from "../../../src/services/key-value/KeyValue.js"
import { KeyValue } from "../../../src/services/key-value/KeyValue.js"
import { brief, textOf } from "../judges/Ledger.js"
import type { Run } from "../Workload.js"
import { prefixes, type StoreLedger } from "./storeClient.js"

export class Watcher {
  /** The revision up to which it has all changes. `undefined` if it must list the keys first. */
  private revision: number | undefined = 0
  private visits = 0
  private readonly prefix: string

  constructor(private readonly run: Run, private readonly ledger: StoreLedger) {
    this.prefix = run.draws.pick(prefixes)
  }

  /** Replaces the last visit. That one may deliver some more changes, if its node was paused. */
  readonly visit = () => {
    const visit = ++this.visits
    return this.watch(() => visit === this.visits)
  }

  private readonly watch = (isCurrent: () => boolean) =>
    Effect.gen({ self: this }, function*() {
      const { prefix, run } = this
      const store = yield* KeyValue
      const isResumed = this.revision !== undefined && this.revision > 0
      const known = this.revision ?? (yield* store.list(prefix, { limit: 1 })).revision
      if (!isCurrent()) return
      this.revision = known
      let isFirst = true
      yield* Stream.runForEach(store.watch({ prefix, from: this.revision + 1 }), (change) => {
        if (!isCurrent()) return Effect.void
        if (isResumed && isFirst) run.count("watch resumed")
        isFirst = false
        run.used("watches")
        this.check(change)
        return run.isHealed() || run.draws.chance(0.9) ? Effect.void : Effect.sleep(run.configuration.tempo)
      })
      run.violation("watches", "a watch has ended without an error")
    }).pipe(Effect.catch(({ _tag }) =>
      Effect.sync(() => {
        if (_tag !== "Compacted" || !isCurrent()) return
        this.run.count("watch compacted")
        this.revision = undefined
      })
    ))

  /** Returns the next change according to the model, or "restore" if the watcher must not get any further one. */
  private next(): Change | "restore" | undefined {
    const { ledger, prefix, revision: known = 0 } = this
    for (const { executed, revision, state } of ledger.steps.slice((ledger.positionOf(known) ?? Infinity) + 1)) {
      if (executed === undefined) return "restore"
      const events = state.events.filter(({ key }) => key.startsWith(prefix))
      if (events.length > 0) return { revision, events }
    }
    return undefined
  }

  private check({ events, revision }: Change): void {
    const plain = events.map((one) => ({ _tag: one._tag, key: one.key, ...one._tag === "Put" && { value: one.value } }))
    const [found, expected] = [textOf({ revision, events: plain }), textOf(this.next())]
    if (found !== expected) {
      this.run.violation("watches", brief(`after ${this.revision} came ${found}, not ${expected}`))
    }
    this.revision = revision
  }

  /** Returns what the watcher lacks. */
  lag(): string | undefined {
    if (this.revision === undefined) return "a watcher cannot list the keys"
    const next = this.next()
    return next && brief(`a watcher is at revision ${this.revision}, and lacks ${textOf(next)}`)
  }
}
