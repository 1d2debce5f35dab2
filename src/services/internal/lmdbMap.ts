/**
 * A map of strings and its notes in LMDB. Changes are collected in memory and committed in the background, one LMDB
 * transaction at a time. Reads look at the collected changes first.
 *
 * ```
 * write -> fresh changes -> changes that are being committed -> LMDB
 * ```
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
import type { OpenState } from "../DiskState.js"
import { checkedKey, decodeValue, encodeKey, encodeValue } from "./diskEncoding.js"
import type { Rows } from "./diskTables.js"
import { codeOf, failureOf, openError } from "./lmdbErrors.js"
import type { Changes } from "./lmdbVersion.js"
import { LmdbVersion, merged } from "./lmdbVersion.js"

/** Changes are committed after this time, or when there are this many. */
const collectMillis = 50
const collectChanges = 16_384

/**
 * If LMDB is slower than the commands, each log entry beyond this number of changes waits for it, so that memory does
 * not fill.
 */
const maxChanges = 262_144
const pauseMillis = 10
const maxPauseMillis = 100
const never = new Int32Array(new SharedArrayBuffer(4))

const pieceBytes = 262_144

type Undo = () => void

export class LmdbMap implements Rows, Omit<OpenState<never>, "data"> {
  private fresh: Changes = { entries: new Map(), notes: new Map() }
  private committing: Changes = { entries: new Map(), notes: new Map() }
  /** Resolves when `committing` is on disk or has failed. */
  private commit: Promise<void> | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  private failure: StorageFailed | undefined
  private isClosed = false
  /** How to undo the current transaction. `undefined` outside of one. */
  private undo: Array<Undo> | undefined

  constructor(
    private readonly file: string,
    private readonly root: RootDatabase<string, Uint8Array>,
    private readonly entriesOnDisk: Database<string, Uint8Array>,
    private readonly notesOnDisk: Database<Uint8Array, string>
  ) {}

  readonly get = (key: string): string | undefined => {
    const { entries } = this.fresh
    if (entries.has(key)) return entries.get(key)
    if (this.committing.entries.has(key)) return this.committing.entries.get(key)
    const bytes = encodeKey(key)
    return decodeValue(this.reading(() => this.entriesOnDisk.get(bytes)))
  }

  readonly has = (key: string): boolean => this.get(key) !== undefined

  readonly set = (key: string, value: string): void => this.change(this.fresh.entries, checkedKey(key), value)

  readonly delete = (key: string): boolean => {
    if (!this.has(key)) return false
    this.change(this.fresh.entries, key, undefined)
    return true
  }

  readonly entries: Rows["entries"] = (range) => this.during((version) => version.entries(range))

  readonly count = (prefix: string): number => {
    const version = this.version()
    try {
      return version.count(prefix)
    } finally {
      version.close()
    }
  }

  readonly version = (): LmdbVersion =>
    this.reading(() => {
      const changes = merged(this.committing.entries, this.fresh.entries)
      return new LmdbVersion(this.entriesOnDisk, this.root.useReadTransaction(), changes)
    })

  private *during<A>(read: (version: LmdbVersion) => Iterable<A>): Generator<A> {
    const version = this.version()
    try {
      yield* read(version)
    } finally {
      version.close()
    }
  }

  readonly note = (name: string): Uint8Array | undefined => {
    if (this.fresh.notes.has(name)) return this.fresh.notes.get(name)
    if (this.committing.notes.has(name)) return this.committing.notes.get(name)
    return this.reading(() => this.notesOnDisk.get(name))
  }

  readonly setNote = (name: string, value: Uint8Array | undefined): void => this.change(this.fresh.notes, name, value)

  private change<A>(changes: Map<string, A | undefined>, key: string, value: A | undefined): void {
    if (this.undo === undefined) throw new TypeError("a map on disk changes only while a command is applied")
    const before = changes.get(key)
    const had = before !== undefined || changes.has(key)
    this.undo.push(() => had ? changes.set(key, before) : changes.delete(key))
    changes.set(key, value)
  }

  readonly write = <A>(change: () => A): A => {
    if (this.failure !== undefined) throw this.failure
    const outer = this.undo
    const undo: Array<Undo> = this.undo = []
    try {
      const result = change()
      if (outer === undefined) this.collected()
      else for (const one of undo) outer.push(one)
      return result
    } catch (error) {
      for (const one of undo.toReversed()) one()
      throw error
    } finally {
      this.undo = outer
    }
  }

  private collected(): void {
    const count = this.fresh.entries.size + this.fresh.notes.size
    if (this.commit === undefined && count >= collectChanges) this.begin()
    else if (this.commit === undefined) this.timer ??= setTimeout(() => this.begin(), collectMillis)
    else if (count >= maxChanges) {
      Atomics.wait(never, 0, 0, Math.min(maxPauseMillis, pauseMillis * count / maxChanges))
    }
  }

  /** Hands the fresh changes to the thread of LMDB, unless it has others. */
  private begin(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    if (this.commit !== undefined || this.failure !== undefined || this.isClosed) return
    const { entries, notes } = this.committing = this.fresh
    if (entries.size + notes.size === 0) return
    this.fresh = { entries: new Map(), notes: new Map() }
    const written = this.root.batch(() => {
      for (const [key, value] of entries) {
        if (value === undefined) void this.entriesOnDisk.remove(encodeKey(key))
        else void this.entriesOnDisk.put(encodeKey(key), encodeValue(value))
      }
      for (const [name, value] of notes) {
        if (value === undefined) void this.notesOnDisk.remove(name)
        else void this.notesOnDisk.put(name, value)
      }
    })
    this.commit = failureOf(this.file, written).then((error) => {
      this.commit = undefined
      if (error !== undefined) return void this.failed("the writing", error)
      this.root.resetReadTxn()
      this.committing = { entries: new Map(), notes: new Map() }
      if (this.fresh.entries.size + this.fresh.notes.size > 0) this.timer ??= setTimeout(() => this.begin(), 0)
    })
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
      while (this.commit !== undefined) await this.commit
      if (this.isClosed) throw new Error("the map is closed")
      this.begin()
      await this.commit
      if (this.failure !== undefined) throw this.failure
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
    for (const [name, value] of merged(this.committing.notes, this.fresh.notes)) notes.set(name, value)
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
