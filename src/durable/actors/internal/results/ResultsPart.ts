/** Turns the waiting results that one step withdraws into dead letters. Their jobs have had effects, so they must not vanish. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Order } from "../order/Order.js"
import { done, removal, type Row, sizeOf } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { identityOfReminder } from "../rows/rowKeys.js"
import type { Draft, StepPart } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import { migrated } from "../step/messages.js"
import type { Subject } from "../step/Subject.js"
import { readable } from "../stores/listings.js"

/** The names and the keys of the reminders as which results wait. */
export type Waiting = records.ActorRow["reminders"]

/** The rows that have been read for an item, by their keys. */
const loaded = new WeakMap<Input, ReadonlyMap<string, Uint8Array | undefined>>()

export const isLoaded = (input: Input, key: string): boolean => loaded.get(input)?.has(key) === true

/** Returns the read of these results, unless the item has them all. */
export const loadResults = ({ epoch }: Subject, input: Input, results: Waiting): Effect.Effect<void> | undefined =>
  results.every(([, key]) => isLoaded(input, key)) ? undefined : Effect.gen(function*() {
    // the step that has written one of the rows may not be durable yet
    yield* Microtask.callback<void>((resume) => void epoch.step({ onCommitted: () => resume(Effect.void) }))
    const rows = new Map<string, Uint8Array | undefined>()
    for (const [, key] of results) {
      const read = epoch.env.reads.patient.get([{ table: "reminders", partition: epoch.partition, key }])
      rows.set(key, (yield* Effect.orDie(read))[0]) // a patient read does not fail
    }
    loaded.set(input, rows)
  })

const cause = "its job has ended, but its handler has crashed, and the job was cancelled or replaced before a retry " +
  "succeeded"

export class ResultsPart implements StepPart {
  withdrawn: Waiting = []
  private readonly letters: Array<{ letter: records.DeadLetterRow; key: string; reminder: string }> = []

  constructor(private readonly draft: Draft, private readonly order: Order) {}

  load(): Effect.Effect<void> | undefined {
    return loadResults(this.draft.actor, this.draft.input, this.withdrawn)
  }

  write(): void {
    const { draft, draft: { actor, input } } = this
    for (const [name, reminder] of this.withdrawn) {
      const bytes = loaded.get(input)?.get(reminder)
      if (bytes === undefined) continue // it is a dead letter already
      const [message] = readable(() => records.reminderRow.decode(bytes).message)
      const content = message === undefined
        ? { message: { format: "", tag: "reminders", bytes }, origin: reminder }
        : { message: migrated(actor, message), origin: identityOfReminder(reminder) }
      const letter = { type: actor.type.name, id: actor.id, ...content, isJob: false, cause }
      const key = draft.part(this.order).addWithdrawn(letter, name.slice(name.lastIndexOf("/") + 1))
      this.letters.push({ letter, key, reminder })
    }
  }

  /** Large results must not make the step crash. One that goes before it takes its reminder along, so it never exists twice. */
  fill(room: number): void {
    for (const { key, letter, reminder } of this.letters) {
      const row: Row = { table: "dead_letters", key, value: records.deadLetterRow.encode(letter) }
      room -= sizeOf([row], [], done())
      if (room >= 0) this.draft.rows.push(row)
      else this.draft.precede([row, removal("reminders", reminder)])
    }
  }

  apply(): void {
    for (const { letter } of this.letters) this.draft.actor.epoch.reportDeadLetter(letter)
  }
}
