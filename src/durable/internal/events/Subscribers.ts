/**
 * The subscribers of one actor. Each asks for the events after a number. It gets stored events at once, and otherwise
 * waits for the next step that publishes, or for `pollMillis`. So an owner keeps nothing for a subscriber that has left.
 */
import * as Effect from "effect/Effect"
import { textOf } from "../errors.js"
import * as records from "../rows/records.js"
import { endOf, eventKey } from "../rows/rowKeys.js"
import type { Delivery } from "../runtime/Epoch.js"
import type { Subject } from "../steps/Draft.js"

export const pollMillis = 5_000
const eventsAtOnce = 256

export class Subscribers {
  private waiting: Array<{ readonly delivery: Delivery; readonly after: number; readonly until: number }> = []

  constructor(private readonly subject: Subject, private readonly row: () => records.ActorRow) {}

  get isEmpty(): boolean {
    return this.waiting.length === 0
  }

  poll(delivery: Delivery, after: number | undefined): void {
    const { epoch } = this.subject
    const { firstEvent: first, lastEvent: last } = this.row()
    if (after === undefined) epoch.answer(delivery, { _tag: "Events", after: last, values: [] })
    else if (after + 1 < first || after > last) epoch.answer(delivery, { _tag: "Lost", first, last })
    else if (after < last) this.read(delivery, after)
    else this.waiting.push({ delivery, after, until: epoch.site.tasks.now() + pollMillis })
  }

  private read(delivery: Delivery, after: number): void {
    const { epoch, key } = this.subject
    const { reads, settings, store } = epoch.site
    const { partition } = epoch
    const range = {
      table: "events",
      partition,
      after: eventKey(key, after),
      before: endOf(key),
      limit: eventsAtOnce
    } as const
    epoch.step(
      [],
      [],
      undefined,
      undefined,
      () =>
        reads.insist(epoch, Effect.map(store.scan([range]), ([page]) => page!.rows), (rows) => {
          if (rows[0]?.[0] !== eventKey(key, after + 1)) {
            const { firstEvent: first, lastEvent: last } = this.row()
            return epoch.answer(delivery, { _tag: "Lost", first, last })
          }
          let bytes = 0
          const values: Array<records.Value> = []
          try {
            for (const [, value] of rows) {
              if ((bytes += value.length) > settings.maxStepBytes / 2 && values.length > 0) break
              values.push(records.eventRow.decode(value))
            }
          } catch (error) {
            const detail = `the event ${after + 1} cannot be read: ${textOf(error)}`
            if (values.length === 0) return epoch.decline(delivery, "Unsupported", detail)
          }
          epoch.answer(delivery, { _tag: "Events", after, values })
        })
    )
  }

  /** Answers with the events of a step that has been submitted. */
  notify(values: ReadonlyArray<records.Value>): void {
    const { waiting } = this
    if (waiting.length === 0) return
    this.waiting = []
    const outcome = records.outcome.encode({ _tag: "Events", after: waiting[0]!.after, values })
    for (const { delivery } of waiting) this.subject.epoch.step([], [], delivery, outcome)
  }

  expire(now: number): void {
    const expired = this.waiting.filter(({ until }) => until <= now)
    this.waiting = this.waiting.slice(expired.length)
    for (const { after, delivery } of expired) {
      this.subject.epoch.answer(delivery, { _tag: "Events", after, values: [] })
    }
  }
}
