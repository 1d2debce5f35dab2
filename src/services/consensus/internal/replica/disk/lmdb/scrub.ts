/**
 * Checks a map that is in use. Each slice has a read transaction of its own, because the file grows during a long one.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { sliceBytes } from "../../../../../../storage/internal/Salvage.js"
import { StateDamaged } from "../damage.js"
import { checkTop, knownNames, withLmdbFile } from "./check.js"
import type { Head, LmdbFile } from "./file.js"
import { Walk } from "./file.js"
import type { Trees } from "./open.js"

/** A short row counts as this much more, for the work that it takes. */
const rowBytes = 128

/** Ends a walk. */
const full = Symbol("full")

/**
 * Checks the structure without LMDB, which would end the process at damage. `pin` keeps the pages of the latest commit
 * from being reused.
 */
export async function* scrubFile(path: string, pin: () => { close(): void }): AsyncGenerator<number, void> {
  const attempt = async <A>(steps: (file: LmdbFile, head: Head) => Generator<void, A>): Promise<A> => {
    const version = pin()
    const found = await withLmdbFile(path, function*(file) {
      return { value: yield* steps(file, file.heads[0]!) } // a file has at least two
    }).finally(() => version.close())
    if (found === undefined) throw new StateDamaged({ file: path, offset: 0, detail: "it is missing or empty" })
    return found.value
  }
  // a head may have been read while LMDB wrote it
  const read: typeof attempt = (steps) => attempt(steps).catch(() => attempt(steps))
  await read(checkTop)
  for (const name of knownNames) {
    let after: Buffer | undefined
    do {
      const slice = await read((file, head) => sliceOf(new Walk(file, head), name, after))
      after = slice.last
      yield slice.bytes
    } while (after !== undefined)
  }
}

/** `last` is `undefined` at the end of the tree. */
function* sliceOf(walk: Walk, name: string, after: Buffer | undefined) {
  const slice: { bytes: number; last?: Buffer } = { bytes: 0 }
  const tree = (yield* walk.trees()).get(name)
  if (tree === undefined) return slice
  try {
    yield* walk.rows(tree, (key, value) => {
      slice.bytes += rowBytes + key.length + value.length
      if (slice.bytes < sliceBytes) return
      slice.last = key
      throw full
    }, after)
  } catch (error) {
    if (error !== full) throw error
  }
  return slice
}

/** Compares each row with its checksum. */
export function* scrubRows(trees: Trees): Generator<number, void> {
  for (const tree of [trees.entries, trees.notes]) {
    let start: Uint8Array | undefined
    do {
      const transaction = trees.root.useReadTransaction()
      let bytes = 0
      try {
        trees.summary(transaction)
        const rows = tree.from(start, transaction)
        start = undefined
        for (const { key, value } of rows) {
          if (bytes >= sliceBytes) {
            start = Buffer.from(key)
            break
          }
          bytes += rowBytes + key.length + value.length
        }
      } finally {
        transaction.done()
      }
      yield bytes
    } while (start !== undefined)
  }
}
