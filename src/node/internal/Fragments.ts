/**
 * Frames of any size in a journal with a maximum frame size. A large frame is divided into pieces. After a crash
 * between two pieces, the frame does not exist.
 *
 * Format: a frame of the journal has two or three parts: a kind, bytes, and notes. The pieces of a frame follow each
 * other without a gap, because a journal has one writer. A fourth part is the identity of the disk
 * (`identity/formats.ts`).
 *
 * @internal
 */
import { CodecError } from "../../network/Codec.js"
import type { Frame, StorageService } from "../../storage/Storage.js"

/** Maximum size of a piece. It is below the default limit of every storage. */
export const maxBytes = 2_097_152

/**
 * Returns how many pieces of a frame the disk may have at a time. Each piece of a large frame takes some milliseconds
 * of the event loop.
 */
export const atOnce = (bytes: Uint8Array): number => bytes.length > maxBytes ? 2 : Number.POSITIVE_INFINITY

/** Returns the maximum size of a piece for a storage. Its frame also has a kind, notes and a header. */
export const pieceBytes = ({ limits }: Pick<StorageService, "limits">): number => {
  if (limits === undefined) return maxBytes
  const largest = Math.min(limits.maxFrameBytes, limits.maxQueuedBytes)
  return Math.max(1, Math.min(maxBytes, Math.floor(largest - Math.min(1_024, largest / 4))))
}

const kinds = [0, 1, 2, 3].map((kind) => Uint8Array.of(kind))
const whole = 0
const first = 1
const middle = 2
const last = 3

/** Returns the piece [start, end) of a frame. The first one has the notes. */
export const cut = (bytes: Uint8Array, start: number, end: number, notes?: Uint8Array): Frame => {
  const kind = start === 0 ? (end === bytes.length ? whole : first) : end === bytes.length ? last : middle
  const piece = bytes.subarray(start, end)
  return start === 0 && notes !== undefined ? [kinds[kind]!, piece, notes] : [kinds[kind]!, piece]
}

/**
 * Returns the complete frames in order, each with its notes in front. Throws `CodecError` if the journal contains
 * anything else.
 */
export const join = (frames: ReadonlyArray<Frame>): ReadonlyArray<Uint8Array> => {
  const joined: Array<Uint8Array> = []
  let pieces: Array<Uint8Array> = []
  for (const [kind, bytes, notes] of frames) {
    if (kind?.length !== 1 || bytes === undefined) throw new CodecError({ reason: "not a frame of a node", offset: 0 })
    switch (kind[0]) {
      case whole:
        joined.push(notes === undefined ? bytes : concatenated([notes, bytes]))
        pieces = []
        break
      case first: // a crash interrupted the frame before it
        pieces = notes === undefined ? [bytes] : [notes, bytes]
        break
      case middle:
      case last:
        if (pieces.length === 0) {
          throw new CodecError({ reason: "a piece of a frame whose first piece is missing", offset: 0 })
        }
        pieces.push(bytes)
        if (kind[0] === last) {
          joined.push(concatenated(pieces))
          pieces = []
        }
        break
      default:
        throw new CodecError({ reason: `unknown kind of frame: ${kind[0]}`, offset: 0 })
    }
  }
  return joined
}

const concatenated = (pieces: ReadonlyArray<Uint8Array>): Uint8Array => {
  const bytes = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.length, 0))
  let at = 0
  for (const piece of pieces) {
    bytes.set(piece, at)
    at += piece.length
  }
  return bytes
}
