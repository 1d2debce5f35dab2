/** The reminders of one partition. Each type has its own range of keys, so a backlog of one type delays no other. */

import * as Durations from "../../../../time/Durations.js"
import type { Cursor, DueRows } from "../partition/DueRows.js"
import type { Epoch } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { endOf, endOfTimes, ordered, prefixOfReminder, timeOfReminder } from "../rows/rowKeys.js"
import { readable } from "../stores/listings.js"
import type { Due } from "./ReminderItem.js"
import { skewMillis } from "./schedules.js"

const retryMillis = 60_000
const never = -1e15

export class Timetable {
  private readonly cursors = new Map<string, Cursor>()
  private pullBacks = 0

  /** `offer` passes a row to its actor. */
  constructor(
    private readonly epoch: Epoch,
    private readonly dueRows: DueRows,
    private readonly offer: (due: Due) => void
  ) {
    epoch.dueWatchers.reminders = {
      expect: (key) => this.cursors.get(prefixOfReminder(key))?.fresh.set(key, false),
      add: (key) => this.cursorOf(prefixOfReminder(key)).add(key)
    }
    this.cursorOf("")
    this.findTypes("~")
  }

  /** Reads one row of each type that has reminders. */
  private findTypes(after: string): void {
    const { env: { reads, store }, partition } = this.epoch
    reads.insist(
      this.epoch,
      store.scan([{ table: "reminders", partition, after, before: undefined, limit: 1 }]),
      ([page]) => {
        const key = page!.rows[0]?.[0]
        if (key === undefined) return
        const prefix = prefixOfReminder(key)
        this.cursorOf(prefix)
        this.findTypes(prefix === "" ? key : endOf(prefix.slice(0, -1)))
      }
    )
  }

  private cursorOf(prefix: string): Cursor {
    const { epoch } = this
    const cursor = this.cursors.get(prefix) ?? this.dueRows.open(epoch, {
      table: "reminders",
      group: prefix,
      start: prefix,
      end: prefix === "" ? endOfTimes : endOf(prefix.slice(0, -1)),
      now: () => epoch.pauses.holdsAll ? never : epoch.env.time.now(),
      timeOf: timeOfReminder,
      boundOf: (time) => prefix + ordered(time),
      ownerOf: ([, value]) => rowIn(value)?.id,
      onDue: ([key, value], onEnd) => {
        let row: records.ReminderRow
        try {
          row = records.reminderRow.decode(value)
        } catch (error) {
          return epoch.setAside("reminders", [key, value], error, () => onEnd(true))
        }
        const { pulledFrom } = row
        const now = epoch.env.time.now()
        const isDue = pulledFrom === undefined || now + skewMillis < pulledFrom.scheduledAt || now >= pulledFrom.due
        if (isDue) epoch.env.counters.reminders++
        this.offer({ key, row, bytes: value.length, isDue, onEnd })
      }
    })
    this.cursors.set(prefix, cursor)
    return cursor
  }

  /** If the time has moved back, it gives a new time to each reminder that got one in the false future. */
  pullBack(): void {
    const { env: { time }, latestTime } = this.epoch
    if (!time.isSettled || latestTime <= time.now() + skewMillis) return
    const number = ++this.pullBacks
    this.epoch.step({ onCommitted: () => this.pullBackAfter("", number) })
  }

  private pullBackAfter(after: string, number: number, hadFailure = false): void {
    const { epoch } = this
    const { env: { reads, store, time }, partition } = epoch
    if (number !== this.pullBacks || !epoch.isOpen) return
    reads.insist(
      epoch,
      store.scan([{ table: "reminders", partition, after, before: undefined, limit: 256 }]),
      ([page]) => {
        let [left, hasFailed] = [1, hadFailure]
        const onEnd = (isDone: boolean): void => {
          hasFailed ||= !isDone
          if (--left > 0) return
          const last = page!.rows.at(-1)?.[0] ?? after
          if (page!.hasMore) epoch.env.tasks.soon(() => this.pullBackAfter(last, number, hasFailed))
          else if (hasFailed) epoch.run(Durations.sleep(retryMillis), () => this.pullBackAfter("", number))
          else if (number === this.pullBacks) {
            epoch.latestTime = -Infinity
            epoch.storeClock(0)
          }
        }
        for (const [key, value] of page!.rows) {
          const row = rowIn(value)
          if (row === undefined || !((row.scheduledAt ?? -Infinity) > time.now() + skewMillis)) continue
          left++
          this.offer({ key, row, bytes: value.length, isDue: false, onEnd })
        }
        onEnd(true)
      }
    )
  }
}

/** A row that cannot be read becomes a dead letter when it is due. */
const rowIn = (value: Uint8Array) => readable(() => records.reminderRow.decode(value))[0]
