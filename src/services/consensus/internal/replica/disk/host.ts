/**
 * The states of one replica on disk. The replica's state in memory is a reference to one of them (`Held`).
 *
 * ```
 * journal folder/state/0, 1 ...   a new folder for each state that is received from another member
 * ```
 * The snapshot in the journal names the folder, so a state that was not received completely is never used. All folders
 * that the latest snapshot does not name are deleted, but never if they are damaged. After a start they stay until the
 * node has a usable state and a leader.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { NodeId } from "../../../../../core/NodeId.js"
import { PageLost } from "../../../../../core/Pages.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { type Codec, Reader, Writer } from "../../../../../network/Codec.js"
import { statesName } from "../../../../../storage/internal/FileStorage.js"
import { codeOf } from "../../../../../storage/internal/FileSystem.js"
import type { Journal } from "../../../../../storage/Storage.js"
import { type OpenError, StorageClosed, StorageCorrupt, StorageFailed } from "../../../../../storage/StorageError.js"
import type { CatchUp, Sizes } from "../../../ReplicaStatus.js"
import { Results } from "../batch.js"
import type { Disk, Received } from "../machine.js"
import type { Making } from "../snapshot/writer.js"
import { asDamage, StateDamaged, StateOutvoted } from "./damage.js"
import type { Engine, OpenState } from "./engine.js"
import { DiskExchange } from "./exchange.js"
import { DiskLedger } from "./ledger.js"
import { OnlyReading, OtherDevice } from "./lmdb/device.js"
import { fileMedium, mediumOf, unchanging } from "./medium.js"
import { checkStamp, JournalOutdated, type Stamp } from "./stamp.js"

/** A reference to a state on disk. */
export class Held<out T> {
  constructor(
    private readonly host: Pick<DiskHost<T>, "ledger">,
    readonly folder: number,
    /** The state has at least the commands up to this log index. */
    readonly least: number,
    /** The size of the state on disk when the reference was written. */
    readonly bytes = 0,
    /** The digest of the data at a mark. */
    readonly digest?: string
  ) {}

  get ledger(): DiskLedger<T> {
    return this.host.ledger(this)
  }

  get data(): T {
    return this.ledger.state.data
  }

  /** Runs a command. If it throws, the data do not change. */
  write<A>(change: (data: T) => A): A {
    const { state } = this.ledger
    return state.write(() => change(state.data))
  }
}

/** No value in memory starts with these bytes, because an integer never has eight continuing bytes. */
const head = new Uint8Array(8).fill(255)

/** Whether a reference to a state on disk comes next. */
export const isHeldNext = ({ bytes, offset }: Reader): boolean => head.every((byte, i) => bytes[offset + i] === byte)

interface Opened<T> {
  readonly ledger: DiskLedger<T>
  readonly scope: Scope.Closeable
}

export class DiskHost<T> implements Disk<Held<T>> {
  private readonly opened = new Map<number, Opened<T>>()
  /** A damage remains for later lifetimes, which may not read the same place. */
  private readonly damaged = new Map<number, StateDamaged>()
  private listener: (damage: StateDamaged) => void = () => {}
  /** The folders that existed when the journal was opened, and the first one if it was created then. */
  private found: ReadonlyArray<number> = []
  /** Of the current lifetime of the node. */
  private scope: Scope.Scope | undefined
  /** The state that the node uses. */
  private current = 0
  private held: Held<T> | undefined
  /** The last copy that the journal names. A node under repair uses it only after its restart. */
  private installedFolder: number | undefined
  /** Whether folder 0 was set aside. A node without a snapshot needs a new one. */
  private lacksFirst = false
  /** The highest folder that was dropped. Its deletion may be in progress, so no later copy takes its number. */
  private dropped = 0
  /** Held while a folder is opened or deleted. The next lifetime would otherwise open it meanwhile. */
  private readonly changing = Semaphore.makeUnsafe(1).withPermit
  private readonly exchange = new DiskExchange(() => {
    const held = this.held ?? this.initial
    return this.damageOf(held) === undefined ? this.opened.get(held.folder)?.ledger.state : undefined
  })
  /** What the present lifetime has created for a state that is still empty. A start that is refused leaves nothing. */
  private unused: string | undefined
  private medium = fileMedium
  private root = ""
  private node = ""
  private stamp: (() => Stamp) | undefined

  /** The state of a new cluster. */
  readonly initial: Held<T> = new Held(this, 0, 0)

  /** A snapshot names its state, and does not contain it. */
  readonly codec: Codec<Held<T>> = {
    format: "a state on disk/1",
    encode: ({ bytes, folder, least }, writer) => {
      const ledger = this.opened.get(folder)?.ledger
      writer.raw(head)
      writer.varint(folder)
      writer.varint(ledger?.durable ?? least)
      writer.varint(ledger?.state.bytes() ?? bytes)
    },
    decode: (reader) => {
      if (!isHeldNext(reader)) {
        return reader.fail("it holds a state in memory, and this node keeps its state on disk")
      }
      reader.raw(head.length)
      return new Held(this, reader.varint(), reader.varint(), reader.varint())
    },
    digest: ({ digest }, into) => {
      if (digest !== undefined) into.string(digest) // otherwise the replicas compare only the number of commands
      return []
    }
  }

  constructor(private readonly engine: Engine<T>) {}

  readonly open = (journal: Journal, node: string, isReadOnly = false): Effect.Effect<void, OpenError, Scope.Scope> =>
    Effect.gen({ self: this }, function*() {
      const { folder } = journal
      if (folder === undefined) {
        const cause = new Error("the storage has no files; provide Storage.layerFile")
        return yield* new StorageFailed({ operation: "the opening", file: "a state on disk", code: "ENOTSUP", cause })
      }
      this.root = `${folder}/${statesName}`
      this.node = node
      const writable = yield* mediumOf(journal, folder)
      const medium = this.medium = isReadOnly ? unchanging(writable) : writable
      this.stamp = yield* this.files(() => medium.stampOf(folder, journal))
      const created = (yield* this.files(async () => medium.exists(this.root))) ? `${this.root}/0` : this.root
      this.found = yield* this.files(async () => {
        await medium.mkdir(this.root)
        return (await medium.readdir(this.root)).filter((name) => /^\d+$/.test(name)).map(Number)
      })
      this.unused = this.found.length === 0 ? created : undefined
      yield* Effect.addFinalizer(() => {
        this.scope = undefined
        this.opened.clear()
        const { unused } = this
        const removal = unused === undefined ? Effect.void : this.files(() => medium.removeAll(unused))
        return this.changing(Effect.ignore(removal))
      })
      // also a state that is received later closes only after its users, which would take that for a failure of the disk
      this.scope = yield* Scope.fork(yield* Effect.scope, "sequential")
      // a state that is being opened would be closed before its first read
      yield* Effect.addFinalizer(() => this.changing(Effect.sync(() => this.scope = undefined)))
      yield* Microtask.forkScoped(Effect.interruptible(this.exchange.expiring))
      for (const one of this.damaged.keys()) if (!this.found.includes(one)) this.damaged.delete(one)
      const needsFirst = this.found.length === 0 || this.lacksFirst
      this.lacksFirst = false
      this.found = [...new Set([...needsFirst ? [0] : [], ...this.found])]
      for (const one of this.found) {
        if (this.damaged.has(one)) continue
        yield* Effect.catchTag(
          this.changing(this.openFolder(one)),
          "StorageCorrupt",
          (error) =>
            error instanceof JournalOutdated ? error : Effect.sync(() => this.damaged.set(one, asDamage(error)))
        )
      }
    })

  onDamage(listener: (damage: StateDamaged) => void): void {
    this.listener = listener
  }

  async *scrub(isReplaceable: () => boolean): AsyncGenerator<number, void> {
    const folder = this.current
    try {
      yield* this.opened.get(folder)?.ledger.state.scrub?.() ?? []
    } catch (error) {
      if (!(error instanceof StorageCorrupt && isReplaceable())) throw error
      this.condemn(folder, error)
    }
  }

  /** Remembers that an open state is damaged. */
  private condemn(folder: number, error: StorageCorrupt): StateDamaged {
    const known = this.damaged.get(folder)
    if (known !== undefined) return known
    const damage = asDamage(error)
    this.damaged.set(folder, damage)
    if (folder === this.current) this.listener(damage)
    return damage
  }

  readonly reject = (detail: string): StateDamaged =>
    this.condemn(this.current, new StateOutvoted({ file: `${this.root}/${this.current}`, offset: 0, detail }))

  setAside({ folder }: Held<T>): Effect.Effect<string | undefined, StorageFailed> {
    return Effect.gen({ self: this }, function*() {
      const state = this.opened.get(folder)
      this.exchange.forget()
      this.unused = undefined
      this.opened.delete(folder)
      this.dropped = Math.max(this.dropped, folder)
      this.lacksFirst ||= folder === 0
      if (state !== undefined) yield* Scope.close(state.scope, Exit.void)
      const path = `${this.root}/${folder}`
      if (!(yield* this.files(async () => this.medium.exists(path)))) return undefined
      return yield* this.files(() => this.medium.setAside(path, `${this.root}-${folder}`))
    }).pipe(Effect.uninterruptible, this.changing)
  }

  /** An interruption waits, because the operation would go on after the journal has released its lock. */
  private files<A>(run: () => Promise<A>): Effect.Effect<A, StorageFailed> {
    return Effect.uninterruptible(Effect.tryPromise({
      try: run,
      catch: (cause) => new StorageFailed({ operation: "the opening", file: this.root, code: codeOf(cause), cause })
    }))
  }

  /** The caller holds `changing`. */
  private openFolder(folder: number): Effect.Effect<DiskLedger<T>, OpenError> {
    return Effect.gen({ self: this }, function*() {
      if (this.scope === undefined) return yield* Effect.interrupt // the node has ended
      const path = `${this.root}/${folder}`
      yield* this.files(() => this.medium.mkdir(path))
      const scope = yield* Scope.fork(this.scope, "sequential")
      const { device, isReadOnly = false } = this.medium
      const ledger = yield* Scope.provide(this.engine.open(path), scope).pipe(
        (opening) => device === undefined ? opening : Effect.provideService(opening, OtherDevice, device),
        Effect.provideService(OnlyReading, isReadOnly),
        Effect.flatMap((state) => undamaged(() => this.ledgerOf(state, path, folder > 0))),
        Effect.onError(() => Scope.close(scope, Exit.void))
      )
      this.opened.set(folder, { ledger, scope })
      ledger.state.onDamage?.((error) => void this.condemn(folder, error))
      // also for folders that exist: a crash may have come between their creation and their sync
      for (const one of [path, this.root]) yield* this.files(() => this.medium.syncDirectory(one))
      return ledger
    })
  }

  /** Throws if the state does not belong to the journal. */
  private ledgerOf(state: OpenState<T>, file: string, isCopy: boolean): DiskLedger<T> {
    const ledger = new DiskLedger(state, this.stamp, isCopy)
    checkStamp(file, ledger.written, this.stamp?.())
    return ledger
  }

  /** Returns the state of a reference. Throws if it is damaged, missing, or older than the snapshot that names it. */
  ledger(held: Held<T>): DiskLedger<T> {
    if (this.scope === undefined) throw new StorageClosed({ node: this.node })
    const damage = this.damageOf(held)
    if (damage !== undefined) throw damage
    return this.opened.get(held.folder)!.ledger // a missing one is a damage
  }

  damageOf({ folder, least }: Held<T>): StateDamaged | undefined {
    const known = this.damaged.get(folder)
    if (known !== undefined || this.scope === undefined) return known
    const ledger = this.opened.get(folder)?.ledger
    if (ledger !== undefined && ledger.position >= least) return undefined
    const detail = ledger === undefined
      ? "the state that the latest snapshot names is missing"
      : `the state has the commands up to log index ${ledger.position}, and the latest snapshot needs ${least}`
    return new StateDamaged({ file: `${this.root}/${folder}`, offset: 0, detail })
  }

  check(held: Held<T> | undefined): Effect.Effect<void, OpenError> {
    return Effect.suspend(() => (held && this.damageOf(held)) ?? Effect.void)
  }

  see(held: Held<T>): void {
    this.held = held
    this.current = held.folder
  }

  execute<R>(held: Held<T>, index: number, size: number, codec: Codec<Results<R>>, run: () => Results<R>): Results<R> {
    this.see(held)
    const { ledger } = held
    this.unused = undefined
    try {
      return ledger.execute(index, size, codec, run)
    } catch (error) {
      throw error instanceof StorageCorrupt ? this.condemn(held.folder, error) : error
    }
  }

  /** A replay skips the entry, and must still vote as before. So the digest is stored in the same transaction. */
  migrate<R>(held: Held<T>, index: number, codec: Codec<Results<R>>, run: () => void): void {
    this.execute(held, index, 0, codec, () => {
      run()
      const { state } = held.ledger
      const writer = new Writer()
      for (const text of [state.digest?.() ?? "", this.node]) writer.string(text)
      state.setNote(`migration ${index}`, state.digest && writer.finish())
      return new Results<R>(0, 0, [])
    })
  }

  migrated(held: Held<T>, index: number): { readonly digest: string; readonly isCopied: boolean } | undefined {
    const note = held.ledger.state.note(`migration ${index}`)
    const reader = note && new Reader(note)
    return reader && { digest: reader.string(), isCopied: reader.string() !== this.node }
  }

  marked(held: Held<T>, index: number): Held<T> | undefined {
    const { position, state } = held.ledger
    return position > index ? undefined : new Held(this, held.folder, held.least, held.bytes, state.digest?.())
  }

  position(held: Held<T>): number {
    return held.ledger.position
  }

  readonly rehearse = (held: Held<T>, change: () => void): void => held.ledger.rehearse(change)

  copy({ ledger: { state } }: Held<T>): ReturnType<Disk<Held<T>>["copy"]> {
    if (state.isDiskMap !== true) return undefined
    const rest = state.copy()
    const first = rest.next() // a generator that has not begun would not release its version
    function* pieces(): Generator<Uint8Array> {
      if (first.done !== true) yield first.value
      yield* rest
    }
    return { pieces: pieces(), close: () => void rest.return?.() }
  }

  hasDigest(): boolean {
    return this.opened.get(this.current)?.ledger.state.digest !== undefined
  }

  isUnverified({ folder }: Held<T>): boolean {
    const ledger = this.opened.get(folder)?.ledger
    // a state that was closed since its mark is unknown
    return ledger === undefined || (ledger.state.digest !== undefined && ledger.doubt === "unverified copy")
  }

  confirm(held: Held<T>): void {
    const ledger = this.opened.get(held.folder)?.ledger
    // a state that cannot be written keeps its doubt, and its next command reports the failure
    if (ledger?.state.digest !== undefined && this.damageOf(held) === undefined) Result.try(() => ledger.confirm())
  }

  readonly flush: Effect.Effect<void, StorageFailed> = Effect.suspend(() => {
    this.unused = undefined
    return this.opened.get(this.current)?.ledger.flush ?? Effect.void
  })

  readonly restored: Effect.Effect<void, StorageFailed> = Effect.suspend(() => {
    this.initial.ledger.restored()
    return this.flush
  })

  /** Deletes the states that were replaced, and those that were not received completely before the last start. */
  private readonly clean: Effect.Effect<void, StorageFailed> = Effect.suspend(() => {
    const { current, found, opened } = this
    const others = [...opened.keys()].filter((other) => other < current || (other !== current && found.includes(other)))
    return Effect.forEach(others, (other) => this.drop(other), { discard: true })
  })

  hasRemains(held: Held<T>): boolean {
    const { found, opened } = this
    const isOfStart = found.includes(held.folder) // a copy may not be in the journal yet
    return isOfStart && found.some((one) => one !== held.folder && opened.has(one)) && this.damageOf(held) === undefined
  }

  deleteRemains({ folder }: Held<T>): Effect.Effect<void, StorageFailed> {
    const remains = this.found.filter((one) => one !== folder)
    this.found = [folder]
    return Effect.forEach(remains, (one) => this.drop(one), { discard: true })
  }

  kept(index: number): Effect.Effect<void, StorageFailed> {
    return Effect.suspend(() => {
      this.opened.get(this.current)?.ledger.trim(index)
      return this.clean
    })
  }

  *receive({ bytes, least }: Held<T>, from: NodeId, index: number): Making<Received<Held<T>>> {
    const folder = Math.max(this.current, this.dropped, ...this.opened.keys(), ...this.damaged.keys()) + 1
    this.unused = undefined
    const release = () => {
      if (folder === this.current || folder === this.installedFolder) return
      Effect.runFork(Effect.ignore(this.drop(folder)))
    }
    let state: Held<T> | undefined
    try {
      yield Effect.gen({ self: this }, function*() {
        // `release` deletes only a state that was opened
        const ledger = yield* this.changing(Effect.uninterruptible(this.openFolder(folder)))
        const lost = (reason: string) => Effect.fail(new PageLost(`of the state of ${from}`, reason))
        const expected = yield* this.exchange.fetch(from, bytes, ledger.state.add)
        yield* ledger.received(expected !== undefined)
        const digest = ledger.state.digest?.()
        if (expected !== undefined && digest !== undefined && digest !== expected) {
          yield* lost(`the copy has other data (${digest}) than the original (${expected})`)
        }
        if (ledger.position < least || ledger.floor > index) yield* lost("the copy does not continue the snapshot")
        state = new Held(this, folder, ledger.position, bytes)
      }).pipe(Effect.catchDefect(Effect.fail)) // a read of the new state throws if its disk fails
      return { state: state!, release } // the effect has succeeded
    } finally {
      if (state === undefined) release()
    }
  }

  installed(held: Held<T>): Effect.Effect<void, StorageFailed> {
    this.see(held)
    this.installedFolder = held.folder
    return this.clean
  }

  received(from: NodeId, message: unknown): boolean {
    return this.exchange.received(from, message)
  }

  progress(): CatchUp | undefined {
    return this.exchange.progress
  }

  copiedBytes(): number {
    return this.exchange.copiedBytes()
  }

  sizes(): Pick<Sizes, "state"> {
    const bytes = this.opened.get(this.current)?.ledger.state.bytes() ?? 0
    return { state: { bytes, limit: Number.MAX_SAFE_INTEGER } }
  }

  connect(links: DiskExchange["links"], messageBytes = Number.MAX_SAFE_INTEGER): void {
    this.exchange.messageBytes = messageBytes
    this.exchange.links = links
  }

  forget(): void {
    this.exchange.forget()
  }

  /** Closes a state and deletes it. */
  private drop(folder: number): Effect.Effect<void, StorageFailed> {
    return Effect.suspend(() => {
      const state = this.opened.get(folder)
      if (state === undefined) return Effect.void
      this.opened.delete(folder)
      if (folder < this.current) this.exchange.forget() // other members may be copying it
      this.dropped = Math.max(this.dropped, folder)
      return Effect.andThen(
        Scope.close(state.scope, Exit.void),
        this.damaged.has(folder) ? Effect.void : this.files(() => this.medium.removeAll(`${this.root}/${folder}`))
      )
    }).pipe(Effect.uninterruptible, this.changing)
  }
}

/** Reads from a state. Damage becomes an error. */
const undamaged = <A>(read: () => A): Effect.Effect<A, StorageCorrupt> =>
  Effect.catchDefect(
    Effect.sync(read),
    (defect) => defect instanceof StorageCorrupt ? Effect.fail(defect) : Effect.die(defect)
  )
