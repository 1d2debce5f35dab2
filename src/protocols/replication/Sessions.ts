/**
 * Exactly-once client sessions (Ongaro's thesis, section 6.3). They are part of the replicated state: only applied
 * entries change them, and every snapshot contains them.
 *
 * Guarantee: the command (session, sequence) takes effect at most once. Every retry that arrives before the client
 * acknowledged the result receives the first result. Limits: at most `maxSessions` sessions, of which the least
 * recently used in log order is evicted, and at most `maxReplies` kept results per session.
 * Non-goals: expiry by time, because there is no clock here. A client can propose a command that expires sessions.
 *
 * @since 0.1.0
 */

/**
 * The result of a command, kept for its retries.
 *
 * @since 0.1.0
 * @category models
 */
export interface Kept<R> {
  readonly sequence: number
  /** The index of its entry. */
  readonly index: number
  readonly result: R
}

/**
 * A session: its kept results in the order of their sequences, and the sequence below which no result is kept.
 *
 * @since 0.1.0
 * @category models
 */
export interface Session<R> {
  readonly id: number
  readonly lowest: number
  /** The index of the latest entry that used the session. */
  readonly used: number
  readonly results: ReadonlyArray<Kept<R>>
}

/**
 * The sessions in the order in which they were opened, which is the order of their ids. They are lists and not maps: a
 * batch of entries copies the table, and copying a list takes a fifth of the time with 8 items and a thirtieth with 64.
 *
 * @since 0.1.0
 * @category models
 */
export type Sessions<R> = ReadonlyArray<Session<R>>

/**
 * The table of a log without sessions.
 *
 * @since 0.1.0
 * @category constructors
 */
export const empty: Sessions<never> = []

/**
 * Returns the kept result of a command, or `undefined` if no result is kept.
 *
 * @internal
 */
export const keptOf = <R>(sessions: Sessions<R>, id: number, sequence: number): Kept<R> | undefined => {
  const session = sessions[positionOf(sessions, id)]
  return session === undefined ? undefined : keptIn(session, sequence)
}

/** The search starts at the end, because most commands are new. */
const keptIn = <R>({ results }: Session<R>, sequence: number): Kept<R> | undefined => {
  for (let i = results.length - 1; i >= 0 && results[i]!.sequence >= sequence; i--) {
    if (results[i]!.sequence === sequence) return results[i]
  }
  return undefined
}

/** The position of a session in the table, or -1. */
const positionOf = (sessions: Sessions<unknown>, id: number): number => {
  let low = 0
  let high = sessions.length - 1
  while (low <= high) {
    const middle = (low + high) >> 1
    const found = sessions[middle]!.id
    if (found === id) return middle
    if (found < id) low = middle + 1
    else high = middle - 1
  }
  return -1
}

/**
 * The maximum number of sessions, and of results per session.
 *
 * @since 0.1.0
 * @category models
 */
export interface Limits {
  readonly maxSessions: number
  readonly maxReplies: number
}

/**
 * What is known of a command before it is executed.
 *
 * @since 0.1.0
 * @category models
 */
export type Lookup<R> =
  | { readonly _tag: "New" }
  | { readonly _tag: "Seen"; readonly index: number; readonly result: R }
  | { readonly _tag: "Superseded" }
  | { readonly _tag: "Expired" }

const unseen: Lookup<never> = { _tag: "New" }
const expired: Lookup<never> = { _tag: "Expired" }
const superseded: Lookup<never> = { _tag: "Superseded" }

/**
 * A table that a batch of entries changes. A session is copied at its first change, and the table at its first change
 * of any session.
 *
 * @since 0.1.0
 * @category models
 */
export class Draft<R> {
  private table: Sessions<R>
  private own: Array<Session<R>> | undefined

  constructor(
    base: Sessions<R>,
    private readonly limits: Limits
  ) {
    this.table = base
  }

  private writable(): Array<Session<R>> {
    return this.own ??= this.table = this.table.slice()
  }

  /** Opens the session with this id, which is higher than all earlier ids. */
  open(id: number): void {
    const table = this.writable()
    table.push({ id, lowest: 1, used: id, results: [] })
    if (table.length > this.limits.maxSessions) evict(table)
  }

  lookup(id: number, sequence: number): Lookup<R> {
    const session = this.table[positionOf(this.table, id)]
    if (session === undefined) return expired
    if (sequence < session.lowest) return superseded
    const seen = keptIn(session, sequence)
    return seen === undefined ? unseen : { _tag: "Seen", index: seen.index, result: seen.result }
  }

  /** Keeps the result of a new command. The client has received every answer below `lowest`. */
  keep(id: number, kept: Kept<R>, lowest: number): void {
    const at = positionOf(this.table, id)
    const session = this.table[at]
    if (session === undefined) throw new Error(`session ${id} is not in the table`) // lookup comes first
    const results = withKept(session.results, kept, lowest)
    const isFull = results.length > this.limits.maxReplies
    const refused = isFull ? results.shift()!.sequence + 1 : lowest
    this.writable()[at] = { id, lowest: Math.max(session.lowest, lowest, refused), used: kept.index, results }
  }

  done(): Sessions<R> {
    return this.table
  }
}

/** The results from `lowest` on, with a new one inserted in order. */
const withKept = <R>(results: ReadonlyArray<Kept<R>>, kept: Kept<R>, lowest: number): Array<Kept<R>> => {
  let from = 0
  while (from < results.length && results[from]!.sequence < lowest) from++
  if (from === results.length) return [kept] // the client sends one command at a time
  let position = results.length
  while (position > from && results[position - 1]!.sequence > kept.sequence) position--
  return [...results.slice(from, position), kept, ...results.slice(position)]
}

/** Removes the least recently used session. No two sessions have the same `used`, because an entry uses one session. */
const evict = (table: Array<Session<unknown>>): void => {
  let oldest = 0
  for (let i = 1; i < table.length; i++) if (table[i]!.used < table[oldest]!.used) oldest = i
  table.splice(oldest, 1)
}
