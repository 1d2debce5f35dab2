/**
 * Checks a whole map in its file: the structure, and the rows against their checksums and the summary. It changes
 * nothing.
 *
 * @internal
 */
import { nodeFileSystem, statOf, withFile } from "../../../../../../storage/internal/FileSystem.js"
import { nextTurn } from "../../../../../../time/EventLoop.js"
import type { Summary } from "./checksums.js"
import {
  checksumBytes,
  decodeSummary,
  isOutdated,
  keyChecksum,
  rowChecksum,
  summaryKey,
  summaryName,
  Total,
  treeNames
} from "./checksums.js"
import type { Head, TreeRoot, Visitor } from "./file.js"
import { LmdbFile, Walk } from "./file.js"

export const fileIn = (folder: string): string => `${folder}/data.mdb`

/** Runs the steps between other work. Returns `undefined` if the file is missing or empty, as that of a new map is. */
export const withLmdbFile = async <A>(
  path: string,
  stepsOf: (file: LmdbFile) => Iterator<void, A>
): Promise<A | undefined> => {
  const size = nodeFileSystem.exists(path) ? (await statOf(path)).size : 0
  if (size === 0) return undefined
  return withFile(nodeFileSystem, path, "r", async (fd) => {
    const steps = stepsOf(new LmdbFile(path, fd, size))
    for (;; await nextTurn()) {
      const step = steps.next()
      if (step.done === true) return step.value
    }
  })
}

const kinds = ["entries", "notes"] as const
export const knownNames = new Set<string>([summaryName, ...kinds.flatMap((kind) => Object.values(treeNames[kind]))])

function* treesOf(file: LmdbFile, walk: Walk): Generator<void, ReadonlyMap<string, TreeRoot>> {
  const trees = yield* walk.trees()
  const other = [...trees.keys()].find((name) => !knownNames.has(name))
  return other === undefined ? trees : file.refuse(0, `it has the unknown tree ${JSON.stringify(other)}`)
}

/** Checks what LMDB reads first: the list of the trees, and the free pages. */
export function* checkTop(file: LmdbFile, head: Head): Generator<void> {
  const walk = new Walk(file, head)
  yield* treesOf(file, walk)
  yield* walk.freePages()
}

/** Checks everything of a commit. Returns whether its rows have checksums. */
export function* checkAll(
  file: LmdbFile,
  head: Head,
  visitors: { readonly entries?: Visitor; readonly notes?: Visitor } = {}
): Generator<void, boolean> {
  const walk = new Walk(file, head)
  const trees = yield* treesOf(file, walk)
  function* read(name: string, visit: Visitor): Generator<void> {
    const tree = trees.get(name)
    if (tree !== undefined) yield* walk.rows(tree, visit)
  }
  function* totalsOf(kind: (typeof kinds)[number]) {
    const found = { rows: new Total(), keys: new Total(), checksums: new Total(), checksumKeys: new Total() }
    yield* read(treeNames[kind].rows, (key, value, offset) => {
      found.rows.add(rowChecksum(key, value))
      found.keys.add(keyChecksum(key))
      visitors[kind]?.(key, value, offset)
    })
    yield* read(treeNames[kind].checksums, (key, value, offset) => {
      if (value.length !== checksumBytes) file.refuse(offset, "a checksum is damaged")
      found.checksums.add(value.readUInt32LE(0))
      found.checksumKeys.add(keyChecksum(key))
    })
    return found
  }
  const summaries: Array<Summary> = []
  yield* read(summaryName, (key, value, offset) => {
    const summary = key.equals(summaryKey) ? decodeSummary(value) : undefined
    summaries.push(summary ?? file.refuse(offset, "the summary of its checksums is damaged"))
  })
  const found = { entries: yield* totalsOf("entries"), notes: yield* totalsOf("notes") }
  yield* walk.freePages()
  const [summary] = summaries
  if (summary === undefined || isOutdated(summary, head.transaction, () => found.notes.rows)) return false
  for (const kind of kinds) {
    const { checksumKeys, checksums, keys, rows } = found[kind]
    if (!rows.equals(summary[kind])) file.refuse(0, `its ${kind} do not match their checksums`)
    if (!checksums.equals(rows) || !checksumKeys.equals(keys)) {
      file.refuse(0, `the checksums of its ${kind} are damaged`)
    }
  }
  return true
}
