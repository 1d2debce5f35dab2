/**
 * The part of a simulated disk that holds states on disk. `DiskState` and `DiskKeyValue` run unchanged on a storage that
 * `under` has returned. Its delays are timers of JavaScript, which a simulation replaces.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { Choice } from "../../../../core/Choice.js"
import { keyChecksum } from "../../../../services/consensus/internal/replica/disk/lmdb/checksums.js"
import type { Device, Thresholds } from "../../../../services/consensus/internal/replica/disk/lmdb/device.js"
import { fileDevice, Trees } from "../../../../services/consensus/internal/replica/disk/lmdb/open.js"
import { type Medium, onMedium } from "../../../../services/consensus/internal/replica/disk/medium.js"
import type { OpenOptions, StorageService } from "../../../../storage/Storage.js"
import { type Drive, MemoryFile, MemoryLmdb } from "./MemoryLmdb.js"

/** The thresholds default to those of production. */
export interface StateDiskOptions extends Partial<Thresholds> {
  /** Maximum duration of a commit, a sync or an operation on a folder. Defaults to 0. */
  readonly delayMillis?: number
  /** Returns the time that such an operation waits in addition, if it begins now. */
  readonly stallMillis?: () => number
  /** Called when an operation meets the `failure` of the disk. */
  readonly onFailure?: () => void
  /** Whether a start reads all rows, as it does in a small file. Otherwise a later read finds damage. Defaults to true. */
  readonly checksAtStart?: boolean
}

const errorOf = (code: string): Error => Object.assign(new Error(code), { code })

const isWithin = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`)

export class StateDisk {
  /** While it is set, each write and each sync fails with this code. */
  failure: "EDQUOT" | "EIO" | "ENOSPC" | undefined
  /** `undefined` is a folder. */
  private readonly paths = new Map<string, MemoryFile | undefined>()
  private readonly opened = new Map<string, MemoryLmdb>()
  /** The salt of the journal in each folder. */
  private readonly salts = new Map<string, number>()
  private crashes = 0

  constructor(private readonly choice: Choice, private readonly options: StateDiskOptions = {}) {}

  /** The number of open read transactions. Each keeps a disk from reclaiming space. */
  get readers(): number {
    return [...this.opened.values()].reduce((sum, { readers }) => sum + readers.size, 0)
  }

  /** The paths of the maps on this disk. */
  get files(): ReadonlyArray<string> {
    return [...this.paths].flatMap(([path, file]) => file === undefined ? [] : [path])
  }

  /** Gives each journal of a storage a folder on this disk. */
  under(storage: StorageService): StorageService {
    return {
      ...storage,
      open: (whose) =>
        Effect.map(storage.open(whose), (journal) => {
          const folder = `/${encodeURIComponent(whose.node)}/journal-${encodeURIComponent(whose.journal ?? "")}`
          if (journal.recovered.incarnation === 1) this.salts.set(folder, (this.salts.get(folder) ?? 0) + 1)
          return onMedium(journal, folder, this.medium(whose))
        })
    }
  }

  /** Each file goes back to a commit that is not older than its last sync. What was open no longer works. */
  crash(): void {
    this.crashes++
    this.opened.clear()
    for (const file of this.paths.values()) {
      if (file !== undefined) file.commits = [file.commits[this.choice.below(file.commits.length, "kept commits")]!]
    }
  }

  /** Removes all states, and leaves the journals. Call it while the node is down. */
  erase(): void {
    this.paths.clear()
  }

  /** Copies the durable commits. Returns a function that puts the copy back, once, while the node is down. */
  copy(): () => void {
    const copies = this.durableFiles()
    return () => {
      this.erase()
      for (const [path, file] of copies) this.paths.set(path, file)
    }
  }

  /** Gives a blank disk a copy of the durable commits of another. */
  cloneFrom(original: StateDisk): void {
    for (const [path, file] of original.durableFiles()) this.paths.set(path, file)
    for (const [folder, salt] of original.salts) this.salts.set(folder, salt)
  }

  private durableFiles() {
    return Array.from(
      this.paths,
      ([path, file]) => [path, file && Object.assign(new MemoryFile(), { commits: file.commits.slice(0, 1) })] as const
    )
  }

  /** Flips a bit of a row or of its checksum, or removes one of them. Returns false if there is no row. */
  damage(): boolean {
    const pick = <A>(all: ReadonlyArray<A>) => all[this.choice.below(all.length, "damaged row")]!
    const trees = [...this.paths.values()].flatMap((file) =>
      [...file?.latest.trees ?? []].filter(([, rows]) => rows.values.size > 0).map(([tree, rows]) => ({
        file: file!,
        tree,
        rows
      }))
    )
    if (trees.length === 0) return false
    const { file, rows, tree } = pick(trees)
    const name = pick(rows.names)
    const before = rows.values.get(name)!
    const at = this.choice.below(before.length + 1, "damaged byte")
    const after = at === before.length ? undefined : Buffer.from(before.map((byte, i) => i === at ? byte ^ 1 : byte))
    file.commits = file.commits.map((commit) => {
      const found = commit.trees.get(tree)
      if (found?.values.get(name) !== before) return commit // this commit has the row in another page
      return { ...commit, trees: new Map(commit.trees).set(tree, found.with([[name, after]])) }
    })
    return true
  }

  /** Returns the device of the present lifetime. */
  device(): Device {
    const { crashes } = this
    const drive = this.drive()
    const { checksAtStart = true, delayMillis: _, stallMillis: __, ...thresholds } = this.options
    return {
      ...fileDevice,
      ...thresholds,
      open: (path, isReadOnly = false) =>
        this.drive(isReadOnly, crashes).later(() => {
          if (this.opened.has(path)) throw errorOf("EBUSY")
          const file = this.paths.get(path) ?? new MemoryFile()
          const open = new MemoryLmdb(file, drive, () => this.opened.get(path) === open && this.opened.delete(path))
          this.paths.set(path, file)
          this.opened.set(path, open)
          return open.root
        }),
      check: async (path) => {
        drive.assertAlive()
        if (checksAtStart) readAll(this.opened.get(path)!)
      },
      lackOfRoom: async () => this.failure === "EIO" ? undefined : this.failure
    }
  }

  /** A full disk does not fail a drive that only reads. */
  private drive(onlyReads = false, crashes = this.crashes): Drive {
    const assertAlive = () => {
      if (this.crashes !== crashes) throw errorOf("EIO")
    }
    const { delayMillis = 0, stallMillis = () => 0 } = this.options
    return {
      assertAlive,
      later: async (run) => {
        const millis = stallMillis() + this.choice.below(delayMillis + 1, "delay of the disk")
        await (millis === 0 ? undefined : new Promise((resolve) => setTimeout(resolve, millis)))
        assertAlive()
        if (this.failure === undefined || (onlyReads && this.failure !== "EIO")) return run()
        this.options.onFailure?.()
        throw errorOf(this.failure)
      }
    }
  }

  private medium({ cluster, node }: OpenOptions): Medium {
    const { paths } = this
    const [{ later }, { later: read }] = [this.drive(), this.drive(true)]
    const within = (folder: string) => [...paths.keys()].filter((path) => isWithin(path, folder))
    const names = { cluster: keyChecksum(Buffer.from(cluster)), node: keyChecksum(Buffer.from(node)) }
    return {
      exists: (path) => paths.has(path),
      mkdir: (path) => later(() => void paths.set(path, undefined)),
      readdir: (folder) =>
        read(() => within(folder).map((path) => path.slice(folder.length + 1)).filter((name) => /^[^/]+$/.test(name))),
      syncDirectory: () => later(() => {}),
      removeAll: async (folder) => {
        // a crash may leave a folder without its file
        for (const path of within(folder).toReversed()) await later(() => paths.delete(path))
      },
      setAside: (folder, stem) =>
        later(() => {
          let number = 1
          while (paths.has(`${stem}.damaged-${number}`)) number++
          const aside = `${stem}.damaged-${number}`
          for (const path of within(folder)) {
            paths.set(aside + path.slice(folder.length), paths.get(path))
            paths.delete(path)
          }
          return aside
        }),
      stampOf: async (folder, journal) => () => ({
        ...names,
        salt: this.salts.get(folder) ?? 0,
        frames: journal.stats().durableSequence
      }),
      device: this.device()
    }
  }
}

/** Throws if a row does not match its checksum. */
const readAll = ({ root }: MemoryLmdb): void => {
  const { entries, notes } = new Trees(root)
  const transaction = root.useReadTransaction()
  try {
    for (const tree of [entries, notes]) Array.from(tree.from(undefined, transaction))
  } finally {
    transaction.done()
  }
}
