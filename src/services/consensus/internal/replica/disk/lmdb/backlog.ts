/**
 * The changes of a map on disk that LMDB does not have yet, in groups of whole transactions. Handing a change to LMDB
 * takes time of the event loop, so a commit takes one group.
 *
 * ```
 * write -> open group -> closed groups -> LMDB
 * ```
 *
 * @internal
 */

/** Changes by key. `undefined` removes a key. */
export class Group {
  readonly entries = new Map<string, string | undefined>()
  readonly notes = new Map<string, Uint8Array | undefined>()
  /** Each change counts as 1, and a long value as more. */
  weight = 0
}

/** By default, a group is closed at this weight. */
export const groupWeight = 4_096

/** Each part of a value with this length adds 1 to its weight. */
const weightLength = 1_024

type Changes<A> = Map<string, A | undefined>

/** What a read returns if there is no change of its key. */
export const unchanged = Symbol("unchanged")

const entriesOf = (group: Group) => group.entries
const notesOf = (group: Group) => group.notes

/** Returns a copy of the latest change of each key that has the prefix. */
export const latestOf = <Kind extends "entries" | "notes">(
  groups: ReadonlyArray<Group>,
  kind: Kind,
  prefix = ""
): Group[Kind] => {
  const all = new Map<string, unknown>()
  for (const group of groups) group[kind].forEach((value, key) => key.startsWith(prefix) && all.set(key, value))
  return all as Group[Kind] // it has only changes of this kind
}

export class Backlog {
  /** The oldest group is first. */
  readonly closed: Array<Group> = []
  private open = new Group()
  /** How to undo the current transaction. `undefined` outside of one. */
  private undo: Array<() => void> | undefined

  constructor(private readonly fullWeight = groupWeight) {}

  get isWriting(): boolean {
    return this.undo !== undefined
  }

  get weight(): number {
    return this.closed.reduce((sum, { weight }) => sum + weight, this.open.weight)
  }

  entry(key: string): string | undefined | typeof unchanged {
    return this.find(entriesOf, key)
  }

  note(name: string): Uint8Array | undefined | typeof unchanged {
    return this.find(notesOf, name)
  }

  private find<A>(changesOf: (group: Group) => Changes<A>, key: string): A | undefined | typeof unchanged {
    for (let i = this.closed.length; i >= 0; i--) {
      const changes = changesOf(this.closed[i] ?? this.open)
      if (changes.has(key)) return changes.get(key)
    }
    return unchanged
  }

  /** Returns a copy of the latest change of each entry whose key has the prefix. */
  entries(prefix?: string): Changes<string> {
    return latestOf([...this.closed, this.open], "entries", prefix)
  }

  notes(): Changes<Uint8Array> {
    return latestOf([...this.closed, this.open], "notes")
  }

  setEntry(key: string, value: string | undefined): void {
    this.change(this.open.entries, key, value)
  }

  setNote(name: string, value: Uint8Array | undefined): void {
    this.change(this.open.notes, name, value)
  }

  private change<A extends string | Uint8Array>(changes: Changes<A>, key: string, value: A | undefined): void {
    if (this.undo === undefined) throw new TypeError("a map on disk changes only while a command is applied")
    const before = changes.get(key)
    const had = before !== undefined || changes.has(key)
    this.undo.push(() => had ? changes.set(key, before) : changes.delete(key))
    changes.set(key, value)
    this.open.weight += (had ? 0 : 1) + ((value?.length ?? 0) - (before?.length ?? 0)) / weightLength
  }

  /** Runs a transaction. One that throws changes nothing. */
  write<A>(change: () => A): A {
    const { open: { weight }, undo: outer } = this
    const undo = this.undo = outer ?? []
    const start = undo.length
    try {
      const result = change()
      if (outer === undefined && this.open.weight >= this.fullWeight) this.close()
      return result
    } catch (error) {
      for (const one of undo.splice(start).toReversed()) one()
      this.open.weight = weight
      throw error
    } finally {
      this.undo = outer
    }
  }

  /** Closes the open group, unless it is empty. */
  close(): void {
    if (this.open.entries.size + this.open.notes.size === 0) return
    this.closed.push(this.open)
    this.open = new Group()
  }
}
