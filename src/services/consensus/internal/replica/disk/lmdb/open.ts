/**
 * Opens the file of a map. It checks the file before LMDB reads its trees, and adds the checksums that are missing.
 *
 * @internal
 */
import type { Transaction } from "lmdb"
import type { Buffer } from "node:buffer"
import { lackOfRoom, modes, nodeFileSystem } from "../../../../../../storage/internal/FileSystem.js"
import { requireNative } from "../../../../../../storage/internal/native.js"
import { StateDamaged } from "../damage.js"
import { groupWeight } from "./backlog.js"
import { checkAll, checkTop, withLmdbFile } from "./check.js"
import type { Summary } from "./checksums.js"
import {
  decodeSummary,
  encodeSummary,
  isOutdated,
  rowChecksum,
  summaryKey,
  summaryName,
  Total,
  treeNames
} from "./checksums.js"
import { hasCrashedTwice, noteChecked, noteOpen } from "./crashes.js"
import type { Device, Root } from "./device.js"
import { failureOf, noRoom } from "./errors.js"
import type { LmdbFile } from "./file.js"
import type { Tree } from "./tree.js"
import { CheckedTree, Mismatch } from "./tree.js"

/** A start reads all of a file up to this size. The rows of a larger one are checked when they are read. */
const wholeBytes = 64 * 1024 * 1024

/** The number of checksums that one commit adds. */
const rowsInCommit = 16_384

/** The trees of an open file. */
export class Trees {
  readonly entries: CheckedTree
  readonly notes: CheckedTree
  readonly summaries: Tree

  constructor(readonly root: Root, readonly inode?: bigint) {
    const open = (name: string): Tree => root.openDB({ name, keyEncoding: "binary", encoding: "binary" })
    this.entries = new CheckedTree(open(treeNames.entries.rows), open(treeNames.entries.checksums))
    this.notes = new CheckedTree(open(treeNames.notes.rows), open(treeNames.notes.checksums))
    this.summaries = open(summaryName)
  }

  summary(transaction?: Transaction): Summary {
    const bytes = this.summaries.get(summaryKey, transaction && { transaction })
    const summary = bytes && decodeSummary(bytes)
    if (summary === undefined) throw new Mismatch("the summary of its checksums is damaged")
    return summary
  }

  /** Writes the summary in the current batch. No other commit may be under way. */
  summarize(totals: Pick<Summary, "entries" | "notes">): void {
    void this.summaries.put(summaryKey, encodeSummary({ ...totals, transaction: lastTransaction(this.root) + 1 }))
  }

  bytes(): number {
    return [this.entries, this.notes].reduce((sum, { checksums, rows }) => sum + bytesOf(rows) + bytesOf(checksums), 0)
  }
}

/** The package does not describe its statistics. */
const statsOf = (tree: Tree) => tree.getStats() as { readonly [name: string]: number }

const lastTransaction = (root: Root): number => statsOf(root)["lastTxnId"]!

const bytesOf = (tree: Tree): number => {
  const { overflowPages = 0, pageSize = 4_096, treeBranchPageCount = 0, treeLeafPageCount = 0 } = statsOf(tree)
  return (treeBranchPageCount + treeLeafPageCount + overflowPages) * pageSize
}

/** The types of the package lack this option. */
const permissions = { permissionsMode: modes.file }

const packageName = "lmdb"

/**
 * The package finds its native code from its own folder, so bundlers must not follow this import. In a bundle it looks beside
 * that bundle, where pnpm puts only the application's own dependencies.
 */
const loadLmdb = (): Promise<typeof import("lmdb")> =>
  import(/* webpackIgnore: true */ /* @vite-ignore */ packageName).catch(() => requireNative(packageName))

/** Opens a file with LMDB, which reads only its heads. The package is loaded here, so that others do not need it. */
export const openRoot = async (path: string, readOnly = false): Promise<Root> => {
  const { open } = await loadLmdb().catch((cause: unknown) => {
    throw new Error("install the package lmdb, which keeps the data. A bundle needs it in node_modules", { cause })
  })
  const isWritten = await withLmdbFile(path, function*() {
    yield
    return true // the heads are valid
  })
  if (!readOnly && (isWritten !== true || !nodeFileSystem.exists(`${path}-lock`))) {
    // Without room, LMDB would leave a file that is cut short, or end the process when it touches its table of locks.
    const code = await lackOfRoom(path)
    if (code !== undefined) throw noRoom(code)
  }
  return open<Buffer, Uint8Array>({
    path,
    readOnly,
    keyEncoding: "binary",
    encoding: "binary",
    maxDbs: 8,
    ...permissions,
    eventTurnBatching: false // if a commit fails, nobody handles the promise of such a batch
  })
}

/** The package `lmdb` with its files. */
export const fileDevice: Device = {
  collectMillis: 250,
  groupWeight,
  pieceBytes: 262_144,
  open: openRoot,
  check: async (path, transaction) => {
    const isSuspect = hasCrashedTwice(path)
    await withLmdbFile(path, (file) => checkAtStart(file, transaction, isSuspect))
    await (isSuspect ? noteChecked(path) : noteOpen(path))
  },
  lackOfRoom,
  inodeOf: nodeFileSystem.inodeOf
}

/** `onAdding` is called before the checksums of existing rows are added, which takes long for a large map. */
export const openTrees = async (device: Device, path: string, onAdding: () => void): Promise<Trees> => {
  const root = await device.open(path)
  const inode = device.inodeOf?.(path)
  try {
    const transaction = lastTransaction(root) // after a crash of the machine, LMDB has chosen among the commits
    await device.check(path, transaction)
    const trees = new Trees(root, inode)
    if (lacksChecksums(trees, transaction)) {
      if (trees.bytes() > 0) onAdding()
      await addChecksums(device, path, trees)
    }
    const summary = trees.summary()
    for (const kind of ["entries", "notes"] as const) {
      const counts = [trees[kind].rows, trees[kind].checksums].map((tree) => statsOf(tree)["entryCount"])
      if (counts.some((count) => count !== summary[kind].count)) throw new Mismatch(`some of its ${kind} are missing`)
    }
    return trees
  } catch (error) {
    const closed = root.close().catch(() => undefined)
    if (error instanceof Mismatch || error instanceof StateDamaged) await closed // a failed disk may never answer
    throw error
  }
}

function* checkAtStart(file: LmdbFile, transaction: number, isSuspect: boolean): Generator<void> {
  const head = file.heads.find((head) => head.transaction === transaction) ?? file.refuse(0, "its last commit is lost")
  const mayBeShort = file.size < (head.lastPage + 1) * file.pageBytes
  yield* file.size <= wholeBytes || mayBeShort || isSuspect ? checkAll(file, head) : checkTop(file, head)
}

const lacksChecksums = (trees: Trees, transaction: number): boolean => {
  const { entries, notes, summaries } = trees
  if ([summaries, entries.checksums, notes.checksums].every((tree) => statsOf(tree)["entryCount"] === 0)) return true
  return isOutdated(trees.summary(), transaction, () => {
    const total = new Total()
    for (const { key, value } of notes.rows.getRange({})) total.add(rowChecksum(key, value))
    return total
  })
}

/** The first commit marks the checksums as unfinished, so the work begins again after a crash. */
const addChecksums = async (device: Device, path: string, trees: Trees): Promise<void> => {
  const { root } = trees
  const committed = async (work: PromiseLike<unknown>): Promise<void> => {
    const error = await failureOf(device, path, work)
    if (error !== undefined) throw error
    root.resetReadTxn()
  }
  const totals = { entries: new Total(), notes: new Total() }
  if (trees.bytes() > 0) await committed(trees.summaries.put(summaryKey, encodeSummary({ ...totals, transaction: 0 })))
  for (const kind of ["entries", "notes"] as const) {
    const tree = trees[kind]
    if (bytesOf(tree.checksums) > 0) await committed(tree.checksums.clearAsync())
    let start: Uint8Array | undefined
    while (totals[kind].count < statsOf(tree.rows)["entryCount"]!) {
      const range = { limit: rowsInCommit, ...(start !== undefined && { start, exclusiveStart: true }) }
      const rows = Array.from(tree.rows.getRange(range), ({ key, value }) => [key, rowChecksum(key, value)] as const)
      if (rows.length === 0) throw new Mismatch(`some of its ${kind} are missing`)
      for (const [, checksum] of rows) totals[kind].add(checksum)
      await committed(root.batch(() => rows.forEach(([key, checksum]) => tree.setChecksum(key, checksum))))
      start = rows.at(-1)![0]
    }
  }
  await committed(root.batch(() => trees.summarize(totals)))
}
