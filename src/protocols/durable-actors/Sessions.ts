/**
 * The removal of duplicates at an owner. It remembers each call from the floor of its session on. A step that changes
 * something also stores a receipt, from which a later epoch answers the call.
 *
 * The floor of a partition's session is durable, because a former owner of that partition may send any old call again.
 * A node never repeats a call below its floor, and its old messages name an old epoch. Its session is forgotten when it
 * is idle. The owner then refuses the retries that may belong to it, so no clock is needed for safety. The first attempt
 * of a call may also arrive that late. It names this epoch, so a tombstone in memory is enough to refuse it.
 *
 * One call that waits holds the floor back. The caller then reports the ranges of later calls that have ended, and these
 * replace their receipts. They are durable where the floor is.
 *
 * Source of the rule for retries: B. Liskov, L. Shrira and J. Wroclawski, "Efficient At-Most-Once Messages Based on
 * Synchronized Clocks", 1991.
 */
import { PersistentMap } from "../../core/PersistentMap.js"
import type { Write } from "./Rows.js"
import {
  type Call,
  type Config,
  type Entry,
  isDurable,
  type Owned,
  type Range,
  type Session,
  withSession
} from "./Types.js"

export const receiptKey = (session: string, sequence: number | string): string => `${session}/${sequence}`

export const counter = <V>(config: Config<V>, key: string, value: number): Write<V> => ({
  table: "counters",
  key,
  value: config.encode({ _tag: "Counter", value })
})

export const empty = <V>(floor: number): Session<V> => ({
  floor,
  entries: PersistentMap.empty(),
  answered: [],
  latestSentAt: 0,
  isIdle: false
})

export const entryOf = <V>(owned: Owned<V>, { sequence, session }: Call<V>): Entry<V> | undefined =>
  owned.sessions.get(session)?.entries.get(String(sequence))

/** Replaces or removes the entry of a call, if it has one. */
export const withEntry = <V>(owned: Owned<V>, call: Call<V>, entry: Entry<V> | undefined): Owned<V> => {
  const session = owned.sessions.get(call.session)
  const key = String(call.sequence)
  if (session === undefined || !session.entries.has(key)) return owned
  const entries = entry === undefined ? session.entries.delete(key) : session.entries.set(key, entry)
  const { answered, floor, isIdle, latestSentAt } = session
  return withSession(owned, call.session, { floor, entries, answered, latestSentAt, isIdle })
}

/** Whether a call is the first that a partition still sends. Its step stores the next floor in place of a receipt. */
export const isAtFloor = <V>(owned: Owned<V>, { sequence, session }: Call<V>): boolean =>
  isDurable(session) && owned.sessions.get(session)?.floor === sequence

export const floorRow = <V>(config: Config<V>, session: string, floor: number): Write<V> =>
  counter(config, `floor/${session}`, floor)

/** Notes that the step of a call is durable. Only then may the floor pass it, because a duplicate is then answered. */
export const confirm = <V>(owned: Owned<V>, call: Call<V>, outcome: V): Owned<V> => {
  const { sequence, session: name } = call
  const entry = entryOf(owned, call)
  if (entry === undefined) return owned
  const { isStored } = entry
  if (isStored || !isDurable(name)) return withEntry(owned, call, { isHandled: true, isStored, outcome })
  const { answered, entries, isIdle, latestSentAt } = owned.sessions.get(name)!
  return withSession(owned, name, {
    floor: sequence + 1,
    entries: entries.delete(String(sequence)),
    answered,
    latestSentAt,
    isIdle
  })
}

const isWithin = (ranges: ReadonlyArray<Range>, sequence: number): boolean => {
  let [low, high] = [0, ranges.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (ranges[middle]![1] < sequence) low = middle + 1
    else high = middle
  }
  return low < ranges.length && ranges[low]![0] <= sequence
}

/** Whether the caller has reported that it no longer waits for a call. */
export const hasEnded = <V>({ answered, floor }: Session<V>, sequence: number): boolean =>
  sequence < floor || isWithin(answered, sequence)

const rangeKey = (session: string, [first]: Range): string => `answered/${session}/${first}`

const rangeRemoval = <V>(session: string, range: Range): Write<V> => ({
  table: "counters",
  key: rangeKey(session, range),
  value: undefined
})

/** Adds ranges of calls that have ended, and adds the deletions of their receipts to `writes`. */
export const compact = <V>(
  config: Config<V>,
  name: string,
  session: Session<V>,
  ranges: ReadonlyArray<Range>,
  writes: Array<Write<V>>
): Session<V> => {
  const answered: Array<[number, number]> = []
  for (const [first, last] of [...session.answered, ...ranges].sort(([a], [b]) => a - b)) {
    const before = answered.at(-1)
    if (before !== undefined && first <= before[1] + 1) before[1] = Math.max(before[1], last)
    else if (last >= session.floor) answered.push([first, last])
  }
  if (answered.length === 0) return session
  let { entries } = session
  for (const [key, { isStored }] of session.entries) {
    if (!isWithin(answered, Number(key))) continue
    if (isStored) writes.push({ table: "answers", key: receiptKey(name, key), value: undefined })
    entries = entries.delete(key)
  }
  if (isDurable(name)) {
    const [before, after] = [new Map(session.answered), new Map(answered)]
    for (const range of session.answered) if (!after.has(range[0])) writes.push(rangeRemoval(name, range))
    for (const range of answered) {
      if (before.get(range[0]) !== range[1]) writes.push(counter(config, rangeKey(name, range), range[1]))
    }
  }
  return { ...session, entries, answered }
}

/** Raises the floor of a session, and adds the deletions of its receipts to `writes`. */
export const raise = <V>(
  config: Config<V>,
  name: string,
  session: Session<V>,
  floor: number,
  writes: Array<Write<V>>
): Session<V> => {
  if (floor <= session.floor) return session
  let { entries } = session
  const keys: Array<string> = []
  if (floor - session.floor <= entries.size) { for (let i = session.floor; i < floor; i++) keys.push(String(i)) }
  else for (const [key] of entries) if (Number(key) < floor) keys.push(key)
  for (const key of keys) {
    if (entries.get(key)?.isStored === true) {
      writes.push({ table: "answers", key: receiptKey(name, key), value: undefined })
    }
    entries = entries.delete(key)
  }
  let { answered } = session
  if (isDurable(name)) {
    for (const range of answered) if (range[1] < floor) writes.push(rangeRemoval(name, range))
    writes.push(floorRow(config, name, floor))
  }
  if (answered.length > 0) answered = answered.filter(([, last]) => last >= floor)
  return { floor, entries, answered, latestSentAt: session.latestSentAt, isIdle: session.isIdle }
}

/**
 * Whether the driver may execute a call that it was delivered: its caller still waits, and the call before it has been
 * handled. The driver declines any other.
 */
export const isNext = <V>(owned: Owned<V>, call: Call<V>): boolean => {
  const session = owned.sessions.get(call.session)
  if (session === undefined || !session.entries.has(String(call.sequence))) return false
  return hasEnded(session, call.after) || session.entries.get(String(call.after))?.isHandled === true
}

/** A partition with more tombstones begins a new epoch, which needs none of them. */
export const maxTombstones = 1_000

/** Whether a call without an entry may have had one in a session that was forgotten. */
export const isForgotten = <V>(owned: Owned<V>, { isRetry, sentAt, sequence, session }: Call<V>): boolean =>
  !isDurable(session) && (isRetry ? sentAt <= owned.forgotten : sequence <= (owned.tombstones.get(session) ?? 0))

/** Whether a session has more than its floor. */
export const hasRows = <V>({ answered, entries }: Session<V>): boolean => entries.size + answered.length > 0

/** Forgets the sessions of nodes that have been idle since the last sweep, and marks the others. */
export const sweep = <V>(config: Config<V>, owned: Owned<V>, writes: Array<Write<V>>): Owned<V> => {
  let { forgotten, sessions, tombstones } = owned
  for (const [name, session] of owned.sessions) {
    if ([...session.entries].some(([, { outcome }]) => outcome === undefined)) continue
    if (isDurable(name)) {
      if (hasRows(session)) sessions = sessions.set(name, { ...session, isIdle: true })
    } else if (session.isIdle) {
      raise(config, name, session, Infinity, writes)
      forgotten = Math.max(forgotten, session.latestSentAt)
      let last = Math.max(session.floor - 1, session.answered.at(-1)?.[1] ?? 0, tombstones.get(name) ?? 0)
      for (const [key] of session.entries) last = Math.max(last, Number(key))
      tombstones = tombstones.set(name, last)
      sessions = sessions.delete(name)
    } else sessions = sessions.set(name, { ...session, isIdle: true })
  }
  if (forgotten > owned.forgotten) writes.push(counter(config, "forgotten", forgotten))
  return { ...owned, forgotten, sessions, tombstones }
}
