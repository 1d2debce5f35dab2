/**
 * A file of LMDB in memory, with the calls of the package `lmdb` that a map on disk makes. The map itself, with its
 * backlog, versions, checksums and copies, is that of production.
 *
 * A commit is atomic. It becomes visible after a delay, and durable after another one. A reader keeps its commit.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type { Root } from "../../../../services/consensus/internal/replica/disk/lmdb/device.js"

/** LMDB has room for this number of readers of different commits. */
const maxReaders = 126
const maxKeyBytes = 1_978
const pageSize = 64

/** The characters of a name are the bytes of its key, so names have the order of the keys. */
const nameOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1")

const checkedName = (key: Uint8Array): string => {
  if (key.length === 0 || key.length > maxKeyBytes) throw new Error(`a key of ${key.length} bytes is not allowed`)
  return nameOf(key)
}

/** The rows of one tree in one commit. They never change. */
export class Rows {
  private sorted: ReadonlyArray<string> | undefined
  private total: number | undefined

  constructor(readonly values: ReadonlyMap<string, Buffer> = new Map()) {}

  get names(): ReadonlyArray<string> {
    return this.sorted ??= [...this.values.keys()].sort()
  }

  get bytes(): number {
    if (this.total !== undefined) return this.total
    let total = 0
    for (const [name, value] of this.values) total += name.length + value.length
    return this.total = total
  }

  /** Returns the number of names that are less than this one. */
  rank(name: string): number {
    const { names } = this
    let [low, high] = [0, names.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (names[middle]! < name) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Yields the names up to this key, in descending order. */
  *downFrom(key: Uint8Array | undefined): Generator<string> {
    const { names } = this
    for (let i = key === undefined ? names.length : this.rank(`${nameOf(key)}\0`); i > 0; i--) yield names[i - 1]!
  }

  /** `undefined` removes a row. */
  with(changes: Iterable<readonly [string, Buffer | undefined]>): Rows {
    const values = new Map(this.values)
    for (const [name, value] of changes) {
      if (value === undefined) values.delete(name)
      else values.set(name, value)
    }
    return new Rows(values)
  }
}

const noRows = new Rows()

export interface Commit {
  readonly id: number
  readonly trees: ReadonlyMap<string, Rows>
}

export class MemoryFile {
  /** The durable commit, and those after it. A crash keeps one of them. */
  commits: ReadonlyArray<Commit> = [{ id: 0, trees: new Map() }]

  get latest(): Commit {
    return this.commits.at(-1)!
  }
}

/** The disk, as one lifetime of a node sees it. */
export interface Drive {
  /** Runs an operation after the delay of the disk. Rejects if the disk fails, or if the lifetime has ended. */
  readonly later: <A>(run: () => A) => Promise<A>
  /** Throws if the lifetime has ended. */
  readonly assertAlive: () => void
}

interface Reader {
  readonly commit: Commit
  readonly done: () => void
}

interface Range {
  readonly transaction?: Reader
  readonly start?: Uint8Array
  readonly exclusiveStart?: boolean
  readonly end?: Uint8Array
  readonly offset?: number
  readonly limit?: number
}

type Changes = Map<string, Map<string, Buffer | undefined>>

/** An open file. */
export class MemoryLmdb {
  readonly readers = new Set<Reader>()
  private changes: Changes | undefined
  private syncing: Promise<unknown> = Promise.resolve()
  /** Resolves when no sync is in progress. A later sync may overtake an earlier one. */
  private quiet: Promise<unknown> = Promise.resolve()
  private isClosed = false

  constructor(private readonly file: MemoryFile, private readonly drive: Drive, private readonly onClose: () => void) {}

  get root(): Root {
    return this as unknown as Root // the map uses no other members
  }

  /** Resolves when all commits so far are durable. */
  get flushed(): Promise<unknown> {
    return this.syncing
  }

  getStats() {
    return { lastTxnId: this.file.latest.id }
  }

  resetReadTxn(): void {}

  useReadTransaction(): Reader {
    this.assertOpen()
    const commit = this.file.latest
    const { readers } = this
    if (
      readers.size >= maxReaders && new Set([commit, ...Array.from(readers, (one) => one.commit)]).size > maxReaders
    ) {
      throw Object.assign(new Error("MDB_READERS_FULL"), { code: -30_790 })
    }
    const reader: Reader = { commit, done: () => void readers.delete(reader) }
    readers.add(reader)
    return reader
  }

  batch(write: () => void): Promise<void> {
    this.assertOpen()
    const changes: Changes = this.changes = new Map()
    try {
      write()
    } finally {
      this.changes = undefined
    }
    return this.drive.later(() => this.commit(changes))
  }

  private commit(changes: Changes): void {
    const { file } = this
    const trees = new Map(file.latest.trees)
    for (const [tree, rows] of changes) trees.set(tree, (trees.get(tree) ?? noRows).with(rows))
    const id = file.latest.id + 1
    file.commits = [...file.commits, { id, trees }]
    this.syncing = this.drive.later(() => void (file.commits = file.commits.filter((commit) => commit.id >= id)))
    this.quiet = Promise.allSettled([this.quiet, this.syncing]).then(() => {}) // only a flush sees a failure
  }

  openDB({ name: tree }: { readonly name: string }) {
    const rowsIn = (range: Range = {}): Rows => {
      this.assertOpen()
      const { transaction } = range
      if (transaction !== undefined && !this.readers.has(transaction)) throw new Error("the transaction has ended")
      return (transaction?.commit ?? this.file.latest).trees.get(tree) ?? noRows
    }
    const namesIn = (range: Range): ReadonlyArray<string> => {
      const rows = rowsIn(range)
      const { end, exclusiveStart, limit = Number.POSITIVE_INFINITY, offset = 0, start } = range
      const first = offset +
        (start === undefined ? 0 : rows.rank(nameOf(start) + (exclusiveStart === true ? "\0" : "")))
      return rows.names.slice(
        first,
        Math.min(first + limit, end === undefined ? rows.values.size : rows.rank(nameOf(end)))
      )
    }
    const get = (key: Uint8Array, range?: Range) => rowsIn(range).values.get(checkedName(key))
    return {
      get,
      getBinaryFast: get,
      put: (key: Uint8Array, value: Buffer) => this.change(tree, [checkedName(key)], value),
      remove: (key: Uint8Array) => this.change(tree, [checkedName(key)], undefined),
      clearAsync: () => this.change(tree, rowsIn().names, undefined),
      getKeys: (range: Range) => namesIn(range).map((name) => Buffer.from(name, "latin1")),
      getKeysCount: (range: Range) => namesIn(range).length,
      *getRange(range: Range & { readonly reverse?: boolean }) {
        const rows = rowsIn(range)
        const names = range.reverse === true ? rows.downFrom(range.start) : namesIn(range)
        for (const name of names) yield { key: Buffer.from(name, "latin1"), value: rows.values.get(name)! }
      },
      getStats: () => {
        const { bytes, values } = this.file.latest.trees.get(tree) ?? noRows
        return { entryCount: values.size, pageSize, treeLeafPageCount: Math.ceil(bytes / pageSize) }
      }
    }
  }

  /** Outside of a batch, a change is a commit of its own. */
  private change(tree: string, names: ReadonlyArray<string>, value: Buffer | undefined): Promise<void> | undefined {
    const { changes } = this
    if (changes === undefined) return this.batch(() => void this.change(tree, names, value))
    if (!changes.has(tree)) changes.set(tree, new Map())
    for (const name of names) changes.get(tree)!.set(name, value)
    return undefined
  }

  private assertOpen(): void {
    this.drive.assertAlive()
    if (this.isClosed) throw new Error("the database is closed")
  }

  async close(): Promise<void> {
    this.isClosed = true
    this.onClose()
    await this.quiet
  }
}
