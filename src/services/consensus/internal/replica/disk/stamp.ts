/**
 * What a state on disk notes about its journal. A journal that is older than the state would give other commands the
 * log indexes that the state already has, and they would be acknowledged and never executed.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type { Reader, Writer } from "../../../../../network/Codec.js"
import { checksum } from "../../../../../storage/internal/Checksum.js"
import { nodeFileSystem } from "../../../../../storage/internal/FileSystem.js"
import { getFolderHeader } from "../../../../../storage/internal/Format.js"
import { headerName, readIfThere } from "../../../../../storage/internal/Recovery.js"
import type { Journal } from "../../../../../storage/Storage.js"
import { StorageCorrupt } from "../../../../../storage/StorageError.js"
import { StateDamaged } from "./damage.js"

/** The journal has lost records, and perhaps votes. Another state does not repair that. */
export class JournalOutdated extends StorageCorrupt {}

export interface Stamp {
  /** The checksums of the names. */
  readonly cluster: number
  readonly node: number
  /** Differs for each new journal. */
  readonly salt: number
  /** The number of durable frames. */
  readonly frames: number
}

/** Returns how to get the present stamp of a journal. `undefined` if its folder is not that of `Storage.layerFile`. */
export const stampOf = async (folder: string, journal: Pick<Journal, "stats">): Promise<(() => Stamp) | undefined> => {
  const bytes = await readIfThere(nodeFileSystem, `${folder}/${headerName}`)
  const header = bytes && getFolderHeader(bytes)
  if (header === undefined) return undefined
  const [cluster, node] = [checksum(Buffer.from(header.cluster), 0), checksum(Buffer.from(header.node), 0)]
  return () => ({ cluster, node, salt: header.salt, frames: journal.stats().durableSequence })
}

export const writeStamp = ({ cluster, frames, node, salt }: Stamp, writer: Writer): void => {
  for (const number of [cluster, node, salt, frames]) writer.varint(number)
}

/** A state of format 2 has none. */
export const readStamp = (reader: Reader): Stamp | undefined =>
  reader.remaining === 0
    ? undefined
    : { cluster: reader.varint(), node: reader.varint(), salt: reader.varint(), frames: reader.varint() }

/** Throws unless the state in `file` belongs to the journal. */
export const checkStamp = (file: string, state: Stamp | undefined, journal: Stamp | undefined): void => {
  if (state === undefined || journal === undefined) return
  const foreign = (owner: string) =>
    new StateDamaged({ file, offset: 0, detail: `the state belongs to another ${owner}` })
  if (state.cluster !== journal.cluster) throw foreign("cluster or machine")
  if (state.node !== journal.node) return // a copy that was stored in format 2, with the stamp of its sender
  if (state.salt !== journal.salt) throw foreign("journal")
  if (state.frames > journal.frames) {
    const detail = `the journal is older than the state: it has ${journal.frames} frames, and had ${state.frames}`
    throw new JournalOutdated({ file, offset: 0, detail })
  }
}
