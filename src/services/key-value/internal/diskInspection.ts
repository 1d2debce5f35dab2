/**
 * Reads a whole key-value store on disk, and changes nothing. Its member may be running.
 *
 * @internal
 */
import type { Buffer } from "node:buffer"
import { Reader } from "../../../network/Codec.js"
import { nodeFileSystem } from "../../../storage/internal/FileSystem.js"
import { StateDamaged } from "../../consensus/internal/replica/disk/damage.js"
import type { Held } from "../../consensus/internal/replica/disk/host.js"
import { positionName } from "../../consensus/internal/replica/disk/ledger.js"
import { checkAll, fileIn, withLmdbFile } from "../../consensus/internal/replica/disk/lmdb/check.js"
import type { Head, LmdbFile } from "../../consensus/internal/replica/disk/lmdb/file.js"
import { openRoot } from "../../consensus/internal/replica/disk/lmdb/open.js"
import type { Stamp } from "../../consensus/internal/replica/disk/stamp.js"
import { checkStamp, readStamp } from "../../consensus/internal/replica/disk/stamp.js"

export interface InspectedState {
  /** The number of keys after the commands up to `index`. A start executes the later ones. */
  readonly keys: number
  readonly index: number
  /** Rows of format 2 get their checksums at the next start. Until then only their structure is checked. */
  readonly hasChecksums: boolean
}

/**
 * Throws `StorageCorrupt`. `journal` is left out while the member runs, because its state is then newer than the journal
 * that was read.
 */
export const inspectState = async (
  root: string,
  { folder, least }: Pick<Held<unknown>, "folder" | "least">,
  journal: Stamp | undefined,
  isRunning: boolean
): Promise<InspectedState> => {
  const path = fileIn(`${root}/${folder}`)
  if (least > 0 && !nodeFileSystem.exists(path)) {
    throw new StateDamaged({ file: path, offset: 0, detail: "the state that the latest snapshot names is missing" })
  }
  const read = () => withLmdbFile(path, latestIn)
  const { stamp, ...state } = await (isRunning ? whilePinned(path, read) : read()) ??
    { keys: 0, index: 0, hasChecksums: true, stamp: undefined }
  if (state.index < least) {
    const detail = `the state has the commands up to log index ${state.index}, and the latest snapshot needs ${least}`
    throw new StateDamaged({ file: path, offset: 0, detail })
  }
  checkStamp(path, stamp, journal)
  return state
}

/** A crash of the machine may have torn the commits after the durable one. LMDB then returns to that one. */
function* latestIn(file: LmdbFile) {
  const { durable, heads: [latest] } = file
  try {
    return yield* contentOf(file, latest!) // a file has at least two
  } catch (error) {
    if (durable === undefined || durable.transaction === latest!.transaction) throw error
    return yield* contentOf(file, durable)
  }
}

function* contentOf(file: LmdbFile, head: Head) {
  let keys = 0
  const positions: Array<Buffer> = []
  const hasChecksums = yield* checkAll(file, head, {
    entries: (key) => keys += Number(key[0] === 0), // the table of the values has no name
    notes: (key, value) => key.toString() === positionName && positions.push(value)
  })
  const reader = new Reader(positions[0] ?? Uint8Array.of(0))
  return { keys, index: reader.varint(), hasChecksums, stamp: readStamp(reader) }
}

/** LMDB reuses no page of a commit, or of a later one, while it has a reader. */
const whilePinned = async <A>(path: string, read: () => Promise<A>): Promise<A> => {
  const root = await openRoot(path, true).catch(() => undefined) // the reading finds the reason
  try {
    const transaction = root?.useReadTransaction()
    return await read().finally(() => transaction?.done())
  } finally {
    await root?.close()
  }
}
