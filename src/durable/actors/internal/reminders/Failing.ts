/**
 * The reminders of one partition that wait for another attempt, for the reports of operators. It is only in memory. After a
 * move, `TroubleNotes` lists a reminder until its next failure, which is at most a minute away.
 */
import type { Row } from "../partition/Epoch.js"
import type { ActorRow } from "../rows/records.js"
import { reminderNames, timeOfReminder } from "../rows/rowKeys.js"
import type { Retry } from "./retries.js"

export interface FailingReminder extends Retry {
  readonly type: string
  readonly id: string
  /** The message for people, such as "the reminder Expire". */
  readonly subject: string
  readonly tag: string | undefined
  readonly identity: string
  readonly lastError: string
}

const maxListed = 1_000
/** A row can go without a step of its actor. It is forgotten when it is overdue by this time. */
const overdueMillis = 60_000

const generationIn = ({ collections }: ActorRow) => collections?.find(({ name }) => name === reminderNames)?.generation

export class Failing {
  private readonly byKey = new Map<string, FailingReminder>()

  add(key: string, reminder: FailingReminder): void {
    if (this.byKey.size < maxListed) this.byKey.set(key, reminder)
  }

  /** Forgets the reminders whose rows a step removes. `before` and `after` are the row of its actor. */
  follow(rows: ReadonlyArray<Row>, typeName: string, before: ActorRow, after: ActorRow): void {
    if (this.byKey.size === 0) return
    for (const { key, table, value } of rows) if (table === "reminders" && value === undefined) this.byKey.delete(key)
    // a deletion leaves the rows of the reminders whose names are in a collection. They never fire, and are removed later
    if (generationIn(before) === undefined || generationIn(before) === generationIn(after)) return
    for (const [key, { id, type }] of this.byKey) {
      const isGone = type === typeName && id === before.id && !after.reminders.some(([, other]) => other === key)
      if (isGone) this.byKey.delete(key)
    }
  }

  /** `now` is the time of day. */
  all(now: number): ReadonlyArray<FailingReminder> {
    for (const key of this.byKey.keys()) if (timeOfReminder(key) + overdueMillis < now) this.byKey.delete(key)
    return [...this.byKey.values()]
  }
}
