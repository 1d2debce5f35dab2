/** The actors that the operator purges. All rows of one have its id, in their keys or in their values. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import * as Actor from "../../../src/actor/Actor.js"
import * as Supervision from "../../../src/actor/Supervision.js"
import * as DurableActor from "../../../src/durable/actors/DurableActor.js"
import { actorKey, purgedKey } from "../../../src/durable/actors/internal/rows/rowKeys.js"
import { ownedTables } from "../../../src/protocols/durable-actors/Rows.js"
import { day, type Stage } from "./Setting.js"
import type { SharedStore } from "./SharedStore.js"

class Fill extends Actor.Message("Fill", { size: Schema.Int, millis: Schema.Int }) {}
class Touch extends Actor.Message("Touch") {}
class Crash extends Actor.Message("Crash") {}
class Errand extends Actor.Message("Errand", { millis: Schema.Int }) {}

export const Guest = DurableActor.make("Guest", {
  messages: [Fill, Touch, Crash],
  jobs: [Errand],
  state: Schema.Int,
  events: Schema.Int,
  collections: { rows: DurableActor.map(Schema.Int, Schema.String) },
  initial: () => 0,
  supervision: Supervision.resume
}).on((self) => ({
  Fill: (steps, { millis, size }) => {
    for (let i = 0; i < size; i++) {
      self.publish(i)
      self.collections.rows.set(size * steps + i, self.id)
      self.remind(`${self.id} ${steps} ${i}`, { after: 30 * day }, new Touch())
    }
    self.remind("touch", { after: 2 * millis }, new Touch())
    self.remind("crash", { after: millis }, new Crash())
    self.run(new Errand({ millis }))
    return steps + 1
  },
  Touch: (steps) => steps + 1,
  Crash: () => Effect.die(new Error("a planted crash"))
}), { Errand: ({ millis }) => Effect.as(Effect.sleep(millis), new Touch()) })

export class Guests {
  readonly purged = new Set<string>()
  private readonly ids: Array<string> = []

  constructor(private readonly stage: Stage, private readonly store: SharedStore) {}

  /** Fills a new actor, and returns its id. */
  readonly arrive = Effect.gen({ self: this }, function*() {
    const { draws, setting: { tempo } } = this.stage
    const id = `guest-${this.ids.length}`
    this.ids.push(id)
    const ref = yield* DurableActor.ref(Guest, id)
    for (let left = draws.between(1, 3); left > 0; left--) {
      yield* DurableActor.execute(
        ref,
        new Fill({ size: draws.pick([1, 8]), millis: draws.size(tempo / 16, 2 * tempo) })
      )
    }
    return id
  })

  get present(): ReadonlyArray<string> {
    return this.ids.filter((id) => !this.purged.has(id))
  }

  /**
   * Describes the first row in the store that a purge should have removed, or a tombstone of an actor that is still alive.
   * `deleted` has the keys of the other actors that have deleted themselves.
   */
  remains(deleted: ReadonlyArray<string>): string | undefined {
    for (const table of ownedTables) {
      const row = this.store.rowsOf(table).find(([key, value]) => `${key}${Buffer.from(value)}`.includes("guest-"))
      if (row !== undefined) return `${table} has the row ${row[0]}`
    }
    const purged = [...this.purged].map((id) => actorKey("Guest", id))
    const tombstones = new Set([...purged, ...deleted].map(purgedKey))
    const stray = this.store.keysOf("actors").find((key) => key.startsWith("%p/") && !tombstones.has(key))
    return stray === undefined ? undefined : `the tombstone ${stray} belongs to no deleted or purged actor`
  }
}
