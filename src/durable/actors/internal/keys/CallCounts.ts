/**
 * How often a job, an activity or a handler has changed one actor with each class of messages. From these counts the actor tells a
 * new call from a repetition whose message has changed. `step/Repetitions.ts` is the side of the caller.
 *
 * The counts are one row of `keys`, which lasts like an automatic key. A step writes it together with the key of its call.
 */
import type { RowLocks } from "../partition/RowLocks.js"
import * as records from "../rows/records.js"
import { outdatedDetail, unrepeatedDetail } from "../step/Repetitions.js"

type Counts = records.CallCounts

export const noCounts: Counts = { attempt: "", earlier: 0, total: 0, classes: [] }

export const countsIn = (value: Uint8Array | undefined): Counts =>
  value === undefined ? noCounts : records.callCounts.decode(records.keyRow.decode(value).outcome)

export const countOf = ({ classes }: Counts, tag: string): number => classes.find((one) => one.tag === tag)?.count ?? 0

/** Returns why a call with a new key must have no effect. An attempt that has passed this check once has repeated all. */
export const obstacleToNew = ({ classes }: Counts, tag: string, { attempt, known }: records.CallProgress) => {
  const own = classes.find((one) => one.tag === tag)
  return own === undefined || own.attempt === attempt || own.count <= known
    ? undefined
    : unrepeatedDetail(tag, own.count)
}

/** Returns why the repetition of the call with this index must not get its stored answer. */
export const obstacleToAnswer = ({ classes }: Counts, tag: string, index: number, progress: records.CallProgress) => {
  const later = classes.find((one) => one.tag !== tag && one.lastIndex > index && one.failures < progress.failures)
  return later === undefined || !progress.needsAnswer ? undefined : outdatedDetail(tag, later.tag)
}

/** Returns the number of calls that other attempts have made before this one first had an effect. */
export const earlierCalls = (counts: Counts, { attempt }: records.CallProgress): number =>
  counts.attempt === attempt ? counts.earlier : counts.total

/** Adds a call that has an effect. Its caller may know calls that were not counted, and will repeat those too. */
export const withCall = (counts: Counts, tag: string, progress: records.CallProgress): Counts => {
  const { attempt, failures, known } = progress
  const own = { tag, count: Math.max(countOf(counts, tag), known) + 1, attempt, lastIndex: counts.total, failures }
  const others = counts.classes.filter((one) => one.tag !== tag)
  return { attempt, earlier: earlierCalls(counts, progress), total: counts.total + 1, classes: [...others, own] }
}

/** A row of counts, as the steps so far have left it. `second` is undefined while it is not stored. */
export interface OpenCounts {
  counts: Counts
  second: number | undefined
}

interface Entry extends OpenCounts {
  users: number
  /** Set when the row has been read. */
  release: (() => void) | undefined
  readonly waiting: Array<() => void>
}

/** One call's share in the lock of a row. */
export interface Share {
  readonly row: OpenCounts
  readonly whenRead: (f: () => void) => void
  /** Call it when the call has ended, and its step is durable. */
  readonly leave: () => void
}

/** The rows of the calls that are under way in a partition. Concurrent calls share a row and its lock, so none waits for a commit. */
export class SharedCounts {
  private readonly entries = new Map<string, Entry>()

  constructor(private readonly locks: RowLocks) {}

  join(name: string): Share {
    const entry = this.entries.getOrInsertComputed(name, (): Entry => (
      { counts: noCounts, second: undefined, users: 0, release: undefined, waiting: [] }
    ))
    const isFirst = entry.users++ === 0
    const whenRead = (f: () => void): void => {
      if (entry.release === undefined) entry.waiting.push(f)
      else f()
    }
    const leave = (): void => {
      if (--entry.users > 0) return
      this.entries.delete(name)
      entry.release?.()
    }
    if (isFirst) this.read(name, entry)
    return { row: entry, whenRead, leave }
  }

  private read(name: string, entry: Entry): void {
    this.locks.hold({ table: "keys", name, keys: () => entry.users > 0 ? [name] : [] }, ([value], release) => {
      if (entry.users === 0) return release()
      entry.counts = countsIn(value)
      entry.second = value && records.keyRow.decode(value).second
      entry.release = release
      for (const f of entry.waiting.splice(0)) f()
    })
  }
}
