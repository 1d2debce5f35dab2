/**
 * A map of strings and its notes in LMDB. Changes are collected in memory and committed in the background, one LMDB
 * transaction at a time. Reads look at the collected changes first.
 *
 * LMDB commits a transaction completely or not at all, so after a crash the data and the notes have the same age.
 * Each read checks its rows (`checksums.ts`). After the first damage, all reads and writes throw.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import { Reader, Writer } from "../../../../../../network/Codec.js"
import { staleFile } from "../../../../../../storage/internal/FileSystem.js"
import { isLoss } from "../../../../../../storage/internal/Salvage.js"
import type { OpenError } from "../../../../../../storage/StorageError.js"
import { StorageFailed } from "../../../../../../storage/StorageError.js"
import { StateDamaged } from "../damage.js"
import { checkedKey, decodeValue, encodeValue, maxKeyBytes, transientKey } from "../encoding.js"
import type { OpenState } from "../engine.js"
import type { Rows } from "../tables.js"
import type { Group } from "./backlog.js"
import { Backlog, groupWeight, latestOf, unchanged } from "./backlog.js"
import { fileIn } from "./check.js"
import { Total } from "./checksums.js"
import { noteChecked, noteClosed } from "./crashes.js"
import { OnlyReading, OtherDevice, readOnly } from "./device.js"
import { errorOf, failureOf } from "./errors.js"
import type { Trees } from "./open.js"
import { fileDevice, openTrees } from "./open.js"
import { scrubFile, scrubRows } from "./scrub.js"
import type { DirectedRange, Source } from "./version.js"
import { LmdbVersion } from "./version.js"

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

export class LmdbMap implements Rows, Omit<OpenState<never>, "data"> {
  private readonly backlog: Backlog
  private readonly versions = new Set<LmdbVersion>()
  /** The versions that iterators of the map are reading, the oldest first. */
  private readonly lent = new Set<LmdbVersion>()
  /** Resolves when the oldest groups are on disk or have failed. */
  private commit: Promise<void> | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  /** The first failure remains. */
  private failure: StateDamaged | StorageFailed | undefined
  private listener: (damage: StateDamaged) => void = () => {}
  private readonly source: Source
  private isClosed = false

  constructor(private readonly file: string, private readonly trees: Trees, private readonly device = fileDevice) {
    this.backlog = new Backlog(device.groupWeight)
    this.source = { trees, versions: this.versions, reading: (read) => this.reading(read) }
  }

  readonly onDamage = (listener: (damage: StateDamaged) => void): void => {
    this.listener = listener
  }

  readonly get = (key: string): string | undefined => {
    const changed = this.backlog.entry(key)
    if (changed !== unchanged) return changed
    const bytes = transientKey(key)
    if (bytes.length > maxKeyBytes) return undefined // LMDB would throw, as it does for a failed disk
    const value = this.reading(() => this.trees.entries.get(bytes))
    return value && decodeValue(value)
  }

  readonly has = (key: string): boolean => this.get(key) !== undefined

  readonly set = (key: string, value: string): void => this.backlog.setEntry(checkedKey(key), value)

  readonly delete = (key: string): boolean => {
    if (!this.has(key)) return false
    this.backlog.setEntry(key, undefined)
    return true
  }

  /** Like `delete`, without the read. */
  readonly remove = (key: string): void => this.backlog.setEntry(checkedKey(key), undefined)

  readonly entries = (range?: DirectedRange): IterableIterator<readonly [string, string]> => this.rows(range)

  readonly count = (prefix: string): number => this.inVersion((version) => version.count(prefix))

  private inVersion<A>(read: (version: LmdbVersion) => A): A {
    const version = this.version()
    try {
      return read(version)
    } finally {
      version.close()
    }
  }

  readonly version = (): LmdbVersion => this.versionFor("")

  /** It copies only the changes of the keys with the prefix, so it must read no others. */
  private versionFor(prefix: string | undefined): LmdbVersion {
    const { backlog, source, trees } = this
    return this.reading(() => new LmdbVersion(source, trees.root.useReadTransaction(), backlog.entries(prefix)))
  }

  /**
   * A caller may take the first entry and drop the iterator. So the map closes its version after a commit, or when there
   * are too many, and an iterator that goes on takes another one.
   */
  private *rows({ after: first, isReversed, prefix }: DirectedRange = {}): Generator<readonly [string, string]> {
    const { lent } = this
    for (let after = first, isEnd = false; !isEnd;) {
      const version = this.versionFor(prefix)
      lent.add(version)
      if (lent.size > maxLent) this.takeBack(lent.values().next().value!)
      try {
        for (const entry of version.entries({ after, prefix, isReversed })) {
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
    return changed === unchanged ? this.reading(() => this.trees.notes.get(transientKey(name))) : changed
  }

  readonly setNote = (name: string, value: Uint8Array | undefined): void =>
    this.backlog.setNote(checkedKey(name), value)

  readonly write = <A>(change: () => A): A => {
    const isIdle = this.timer === undefined && this.commit === undefined && !this.backlog.isWriting
    if (isIdle && this.isUnlinked()) this.failed("the writing", staleFile())
    if (this.failure !== undefined) throw this.failure
    const result = this.backlog.write(() => {
      const result = change()
      if (this.failure !== undefined) throw this.failure // `change` may have caught it
      return result
    })
    if (!this.backlog.isWriting) this.collected()
    return result
  }

  /**
   * LMDB keeps writing to a file that another program has deleted or replaced. The map looks once before and once after
   * a commit, which has the changes of many commands.
   */
  private isUnlinked(): boolean {
    return this.device.inodeOf?.(this.file) !== this.trees.inode
  }

  private collected(): void {
    const { closed, weight } = this.backlog
    if (this.commit === undefined && closed.length > 0) this.begin()
    else if (this.commit === undefined) this.beginAfter(this.device.collectMillis)
    else if (weight >= maxWeight) Atomics.wait(never, 0, 0, Math.min(maxPauseMillis, pauseMillis * weight / maxWeight))
  }

  private beginAfter(millis: number): void {
    if (!this.isClosed) this.timer ??= setTimeout(() => this.begin(), millis)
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
    const { root } = this.trees
    const written = this.hand(groups)
    if (written === undefined) return
    this.commit = failureOf(this.device, this.file, written).then((error) => {
      this.commit = undefined
      if (error !== undefined) return void this.failed("the writing", error)
      if (this.isUnlinked()) this.failed("the writing", staleFile())
      for (const version of this.lent) this.takeBack(version)
      root.resetReadTxn()
      backlog.closed.splice(0, groups.length)
      // each commit writes the upper pages of the trees again, and the journal waits behind its sync
      if (backlog.weight > 0) this.beginAfter(backlog.closed.length > 0 ? 0 : this.device.collectMillis)
    })
  }

  /** Returns `undefined` if the map has failed. Everything is read first, because a batch cannot be taken back. */
  private hand(groups: ReadonlyArray<Group>): Promise<unknown> | undefined {
    const { trees } = this
    try {
      const totals = trees.summary()
      const { entries, notes } = groups.length === 1
        ? groups[0]!
        : { entries: latestOf(groups, "entries"), notes: latestOf(groups, "notes") }
      const writes = [
        trees.entries.prepare(totals.entries, entries, encodeValue),
        trees.notes.prepare(totals.notes, notes, (bytes) => Buffer.from(bytes))
      ]
      return trees.root.batch(() => {
        trees.summarize(totals)
        for (const write of writes) write()
      })
    } catch (error) {
      return void this.failed("the writing", error)
    }
  }

  private failed(operation: string, cause: unknown): StateDamaged | StorageFailed {
    if (this.failure !== undefined) return this.failure
    const failure = this.failure = errorOf(operation, this.file, cause)
    if (failure instanceof StateDamaged) this.listener(failure)
    return failure
  }

  /** The failure of the map, for the effects that fail only with `StorageFailed`. */
  private failedAs(operation: string, cause: unknown): StorageFailed {
    const failure = this.failed(operation, cause)
    return failure instanceof StorageFailed
      ? failure
      : new StorageFailed({ operation, file: this.file, code: "EIO", cause: failure })
  }

  private reading<A>(read: () => A): A {
    if (this.failure instanceof StateDamaged) throw this.failure
    try {
      return read()
    } catch (error) {
      throw this.failed("the reading", error)
    }
  }

  readonly scrub = () => this.scrubbing()

  private async *scrubbing(): AsyncGenerator<number, void> {
    const hasFile = this.device === fileDevice
    const assertOpen = () => {
      if (this.isClosed) throw new Error("the map is closed")
    }
    try {
      if (hasFile) yield* scrubFile(this.file, () => (assertOpen(), this.version()))
      assertOpen()
      for (const bytes of scrubRows(this.trees)) {
        yield bytes
        assertOpen()
      }
      if (hasFile && !this.isUnlinked()) await noteChecked(this.file)
    } catch (error) {
      if (this.isClosed) return
      throw hasFile && isLoss(error)
        ? new StateDamaged({ file: this.file, offset: 0, detail: String(error) })
        : errorOf("the reading", this.file, error)
    }
  }

  readonly bytes = (): number => this.trees.bytes()

  readonly digest = (): string => this.inVersion((version) => version.digest())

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
      const error = await failureOf(this.device, this.file, this.trees.root.flushed)
      if (error !== undefined) throw error
      // a snapshot follows, after which the journal no longer has these changes
      if (this.isUnlinked()) throw staleFile()
    },
    catch: (error) => this.failedAs("the sync", error)
  })

  /** A piece is a list of entries, or a list of notes. */
  readonly copy = (): IterableIterator<Uint8Array> =>
    pieces(this.version(), this.backlog.notes(), this.device.pieceBytes)

  readonly add = (piece: Uint8Array): Effect.Effect<void, StorageFailed> =>
    Effect.andThen(
      Effect.try({
        try: () => this.write(() => this.take(piece)),
        catch: (error) => this.failedAs("the copying", error)
      }),
      Effect.promise(() => this.commit ?? Promise.resolve())
    )

  private take(piece: Uint8Array): void {
    const reader = new Reader(piece)
    const isNotes = reader.boolean()
    while (reader.remaining > 0) {
      const key = reader.string()
      if (isNotes) this.setNote(key, reader.blob())
      else this.set(key, reader.string())
    }
  }

  /** Changes that are not being committed are dropped, as in a crash. */
  async close(): Promise<void> {
    this.isClosed = true
    clearTimeout(this.timer)
    await this.commit
    for (const version of this.versions) version.close()
    const closed = this.trees.root.close()
    if (!(this.failure instanceof StorageFailed)) await closed
    else closed.catch(() => undefined) // LMDB may wait for the disk forever
    const isSound = !(this.failure instanceof StateDamaged) && !this.isUnlinked() // another file has its own marks
    if (this.device === fileDevice && isSound) await noteClosed(this.file)
  }
}

/** Each piece of a list begins with whether it has notes. There is at least one. */
function* piecesOf<A>(
  isNotes: boolean,
  pieceBytes: number,
  rows: Iterable<readonly [string, A]>,
  write: (value: A, writer: Writer) => void
): Generator<Uint8Array> {
  const writer = new Writer(pieceBytes)
  writer.boolean(isNotes)
  for (const [key, value] of rows) {
    writer.string(key)
    write(value, writer)
    if (writer.length < pieceBytes) continue
    yield writer.finish()
    writer.reset()
    writer.boolean(isNotes)
  }
  yield writer.finish()
}

/** A copy ends only if it has all rows that were written. Otherwise it throws. */
function* pieces(
  version: LmdbVersion,
  changed: ReadonlyMap<string, Uint8Array | undefined>,
  pieceBytes: number
): Generator<Uint8Array> {
  const seen = { entries: new Total(), notes: new Total() }
  function* notes(): Generator<readonly [string, Uint8Array]> {
    for (const note of version.notes(seen.notes)) if (!changed.has(note[0])) yield note
    for (const [name, value] of changed) if (value !== undefined) yield [name, value]
  }
  try {
    yield* piecesOf(false, pieceBytes, version.entries({}, seen.entries), (value, writer) => writer.string(value))
    version.verify("entries", seen.entries)
    yield* piecesOf(true, pieceBytes, notes(), (value, writer) => writer.blob(value))
    version.verify("notes", seen.notes)
  } finally {
    version.close()
  }
}

export const openLmdb = (folder: string): Effect.Effect<LmdbMap, OpenError, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.flatMap(Effect.context<never>(), (runtime) => {
      const file = fileIn(folder)
      const services = runtime
      const given = Context.getOrElse(services, OtherDevice, () => fileDevice)
      const device = Context.getOrElse(services, OnlyReading, () => false) ? readOnly(given) : given
      const onAdding = () =>
        Effect.runSyncWith(runtime)(Effect.logInfo(`${file}: adds checksums, and reads all rows once`))
      return Effect.tryPromise({
        try: async () => new LmdbMap(file, await openTrees(device, file, onAdding), device),
        catch: (error) => errorOf("the opening", file, error)
      })
    }),
    (map) => Effect.promise(() => map.close())
  )
