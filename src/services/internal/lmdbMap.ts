/**
 * A map of strings and its notes in LMDB. Changes are collected in memory and committed in the background, one LMDB
 * transaction at a time. Reads look at the collected changes first.
 *
 * LMDB commits a transaction completely or not at all, so after a crash the data and the notes have the same age.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Database, RootDatabase } from "lmdb"
import { Reader, Writer } from "../../network/Codec.js"
import type { OpenError } from "../../storage/StorageError.js"
import { StorageFailed } from "../../storage/StorageError.js"
import type { Range } from "../DiskMap.js"
import type { OpenState } from "../DiskState.js"
import { checkedKey, decodeValue, encodeValue, maxKeyBytes, transientKey } from "./diskEncoding.js"
import type { Rows } from "./diskTables.js"
import type { Group } from "./lmdbBacklog.js"
import { Backlog, groupWeight, unchanged } from "./lmdbBacklog.js"
import { codeOf, failureOf, openError } from "./lmdbErrors.js"
import { LmdbVersion } from "./lmdbVersion.js"

/** Changes are committed after this time, or when their group is full. */
const collectMillis = 50

/**
 * If LMDB is slower than the commands, a commit takes all groups from half of this weight on. Each log entry beyond it
 * waits, so that memory does not fill.
 */
const maxWeight = 64 * groupWeight
const pauseMillis = 10
const maxPauseMillis = 100
const never = new Int32Array(new SharedArrayBuffer(4))

/** Maximum number of unfinished iterators that keep a version. Each version has a copy of the backlog. */
const maxLent = 16

const pieceBytes = 262_144

export class LmdbMap implements Rows, Omit<OpenState<never>, "data"> {
  private readonly backlog = new Backlog()
  private readonly versions = new Set<LmdbVersion>()
  /** The versions that iterators of the map are reading, the oldest first. */
  private readonly lent = new Set<LmdbVersion>()
  /** Resolves when the oldest groups are on disk or have failed. */
  private commit: Promise<void> | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  private failure: StorageFailed | undefined
  private isClosed = false

  constructor(
    private readonly file: string,
    private readonly root: RootDatabase<string, Uint8Array>,
    private readonly entriesOnDisk: Database<string, Uint8Array>,
    private readonly notesOnDisk: Database<Uint8Array, string>
  ) {}

  readonly get = (key: string): string | undefined => {
    const changed = this.backlog.entry(key)
    if (changed !== unchanged) return changed
    const bytes = transientKey(key)
    if (bytes.length > maxKeyBytes) return undefined // LMDB would throw, as it does for a failed disk
    return decodeValue(this.reading(() => this.entriesOnDisk.get(bytes)))
  }

  readonly has = (key: string): boolean => this.get(key) !== undefined

  readonly set = (key: string, value: string): void => this.backlog.setEntry(checkedKey(key), value)

  readonly delete = (key: string): boolean => {
    if (!this.has(key)) return false
    this.backlog.setEntry(key, undefined)
    return true
  }

  readonly entries: Rows["entries"] = (range) => this.rows(range)

  readonly count = (prefix: string): number => {
    const version = this.version()
    try {
      return version.count(prefix)
    } finally {
      version.close()
    }
  }

  readonly version = (): LmdbVersion =>
    this.reading(() =>
      new LmdbVersion(this.entriesOnDisk, this.root.useReadTransaction(), this.backlog.entries(), this.versions)
    )

  /**
   * A caller may take the first entry and drop the iterator. So the map closes its version after a commit, or when there
   * are too many, and an iterator that goes on takes another one.
   */
  private *rows({ after: first, prefix }: Range = {}): Generator<readonly [string, string]> {
    const { lent } = this
    for (let after = first, isEnd = false; !isEnd;) {
      const version = this.version()
      lent.add(version)
      if (lent.size > maxLent) this.takeBack(lent.values().next().value!)
      try {
        for (const entry of version.entries({ after, prefix })) {
          yield entry
          after = entry[0]
          if (!version.isOpen()) break
        }
        isEnd = version.isOpen()
      } finally {
        this.takeBack(version)
      }
    }
  }

  private takeBack(version: LmdbVersion): void {
    this.lent.delete(version)
    version.close()
  }

  readonly note = (name: string): Uint8Array | undefined => {
    const changed = this.backlog.note(name)
    return changed === unchanged ? this.reading(() => this.notesOnDisk.get(name)) : changed
  }

  readonly setNote = (name: string, value: Uint8Array | undefined): void => this.backlog.setNote(name, value)

  readonly write = <A>(change: () => A): A => {
    if (this.failure !== undefined) throw this.failure
    const result = this.backlog.write(change)
    if (!this.backlog.isWriting) this.collected()
    return result
  }

  private collected(): void {
    const { closed, weight } = this.backlog
    if (this.commit === undefined && closed.length > 0) this.begin()
    else if (this.commit === undefined) this.timer ??= setTimeout(() => this.begin(), collectMillis)
    else if (weight >= maxWeight) Atomics.wait(never, 0, 0, Math.min(maxPauseMillis, pauseMillis * weight / maxWeight))
  }

  /** Hands the oldest changes to the thread of LMDB, unless it has others. */
  private begin(): void {
    const { backlog } = this
    clearTimeout(this.timer)
    this.timer = undefined
    if (this.commit !== undefined || this.failure !== undefined || this.isClosed) return
    if (backlog.closed.length === 0) backlog.close()
    const groups = backlog.closed.slice(0, 2 * backlog.weight < maxWeight ? 1 : undefined)
    if (groups.length === 0) return
    const written = this.root.batch(() => groups.forEach((group) => this.hand(group)))
    this.commit = failureOf(this.file, written).then((error) => {
      this.commit = undefined
      if (error !== undefined) return void this.failed("the writing", error)
      for (const version of this.lent) this.takeBack(version)
      this.root.resetReadTxn()
      backlog.closed.splice(0, groups.length)
      if (backlog.weight > 0) this.timer ??= setTimeout(() => this.begin(), 0)
    })
  }

  private hand({ entries, notes }: Group): void {
    for (const [key, value] of entries) {
      if (value === undefined) void this.entriesOnDisk.remove(transientKey(key))
      else void this.entriesOnDisk.put(transientKey(key), encodeValue(value))
    }
    for (const [name, value] of notes) {
      if (value === undefined) void this.notesOnDisk.remove(name)
      else void this.notesOnDisk.put(name, value)
    }
  }

  private failed(operation: string, cause: unknown): StorageFailed {
    return this.failure ??= new StorageFailed({ operation, file: this.file, code: codeOf(cause), cause })
  }

  private reading<A>(read: () => A): A {
    try {
      return read()
    } catch (error) {
      throw this.failed("the reading", error)
    }
  }

  readonly bytes = (): number =>
    [this.entriesOnDisk, this.notesOnDisk].reduce((sum, database) => sum + bytesOf(database.getStats()), 0)

  readonly flush: Effect.Effect<void, StorageFailed> = Effect.tryPromise({
    try: async () => {
      this.backlog.close()
      const last = this.backlog.closed.at(-1)
      for (;;) {
        if (this.failure !== undefined) throw this.failure
        if (this.isClosed) throw new Error("the map is closed")
        if (last === undefined || !this.backlog.closed.includes(last)) break
        this.begin()
        await this.commit
      }
      const error = await failureOf(this.file, this.root.flushed)
      if (error !== undefined) throw error
    },
    catch: (error) => this.failed("the sync", error) // the first failure remains
  })

  /** A piece is a list of entries, or a list of notes. */
  readonly copy = (): IterableIterator<Uint8Array> => {
    const version = this.version()
    const notes = new Map<string, Uint8Array | undefined>()
    for (const { key, value } of this.notesOnDisk.getRange({ transaction: version.transaction })) notes.set(key, value)
    for (const [name, value] of this.backlog.notes()) notes.set(name, value)
    return pieces(version, notes)
  }

  readonly add = (piece: Uint8Array): Effect.Effect<void, StorageFailed> =>
    Effect.suspend(() => {
      this.write(() => {
        const reader = new Reader(piece)
        const isNotes = reader.boolean()
        while (reader.remaining > 0) {
          const key = reader.string()
          if (isNotes) this.setNote(key, reader.blob())
          else this.set(key, reader.string())
        }
      })
      return this.commit === undefined ? Effect.void : Effect.promise(() => this.commit ?? Promise.resolve())
    })

  /** Changes that are not being committed are dropped, as in a crash. */
  async close(): Promise<void> {
    this.isClosed = true
    clearTimeout(this.timer)
    await this.commit
    for (const version of this.versions) version.close()
    const closed = this.root.close()
    if (this.failure === undefined) await closed
    else closed.catch(() => undefined) // LMDB may wait for the disk forever
  }
}

/** The package does not describe its statistics. */
const bytesOf = (stats: object): number => {
  const { treeBranchPageCount = 0, treeLeafPageCount = 0, overflowPages = 0, pageSize = 4_096 } = stats as {
    readonly [name: string]: number
  }
  return (treeBranchPageCount + treeLeafPageCount + overflowPages) * pageSize
}

function* pieces(version: LmdbVersion, notes: ReadonlyMap<string, Uint8Array | undefined>): Generator<Uint8Array> {
  const writer = new Writer(pieceBytes)
  try {
    writer.boolean(false)
    for (const [key, value] of version.entries()) {
      writer.string(key)
      writer.string(value)
      if (writer.length < pieceBytes) continue
      yield writer.finish()
      writer.reset()
      writer.boolean(false)
    }
    yield writer.finish()
    writer.reset()
    writer.boolean(true)
    for (const [name, value] of notes) {
      if (value === undefined) continue
      writer.string(name)
      writer.blob(value)
    }
    yield writer.finish()
  } finally {
    version.close()
  }
}

/** Opens a map. The package is loaded here, so that others do not need it. */
export const openLmdb = (folder: string): Effect.Effect<LmdbMap, OpenError, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.tryPromise({
      try: async () => {
        const { open } = await import("lmdb").catch((cause: unknown) => {
          throw new Error("install the package lmdb, which keeps the data", { cause })
        })
        const file = `${folder}/data.mdb`
        const root = open<string, Uint8Array>({
          path: file,
          keyEncoding: "binary",
          encoding: "string",
          maxDbs: 4,
          eventTurnBatching: false // if a commit fails, nobody handles the promise of such a batch
        })
        const entries = root.openDB<string, Uint8Array>({ name: "entries", keyEncoding: "binary", encoding: "string" })
        const notes = root.openDB<Uint8Array, string>({ name: "notes", encoding: "binary" })
        return new LmdbMap(file, root, entries, notes)
      },
      catch: openError(`${folder}/data.mdb`)
    }),
    (map) => Effect.promise(() => map.close())
  )
