/**
 * A frame is: u32 payload length, u32 CRC-32 of the payload, payload. It contains one flush of the sender. The parser
 * keeps at most one frame and the chunk that completes it.
 *
 * The checksum is necessary because TCP's 16-bit sum misses about one damaged segment in 65,536, and hosts and
 * middleboxes do damage segments (Stone and Partridge, SIGCOMM 2000). A flipped bit in a log entry would be replicated
 * and made durable.
 *
 * There is one checksum per flush, not per message, because the cost is per call. Measured with Node 20: 26 ns for a
 * 100-byte message in flushes of 64 KiB, and 0.16 us if a flush has one message. The fastest CRC in JavaScript always
 * takes 0.08 us for a message.
 *
 * The checksum does not authenticate. Anyone who can write to the connection can compute it.
 */
import { Buffer } from "node:buffer"
import { crc32 } from "node:zlib"
import { final } from "../../codec/slab.js"

/** The received bytes are not a frame, and the position of the next frame is unknown. The connection must close. */
export class FrameError extends Error {
  constructor(readonly reason: "oversized" | "malformed" | "corrupted", message: string) {
    super(message)
  }
}

export const headerBytes = 8

export class FrameParser {
  private chunks: Array<Uint8Array> = []
  private held = 0
  private needed = headerBytes

  constructor(public maxFrameBytes: number) {}

  /** Calls `onFrame` with a view of the payload of each complete frame, until it returns false. Throws `FrameError`. */
  push(chunk: Uint8Array, onFrame: (bytes: Uint8Array, start: number, end: number) => boolean): void {
    let data = chunk
    if (this.held > 0) {
      this.chunks.push(chunk)
      this.held += chunk.length
      if (this.held < this.needed) return
      data = final(Buffer.concat(this.chunks, this.held))
      this.chunks = []
      this.held = 0
    }
    let at = 0
    this.needed = headerBytes
    while (data.length - at >= headerBytes) {
      const size = u32(data, at)
      if (size > this.maxFrameBytes) throw new FrameError("oversized", `a frame of ${size} bytes`)
      if (size === 0) throw new FrameError("malformed", "an empty frame")
      this.needed = headerBytes + size
      if (data.length - at < this.needed) break
      const start = at + headerBytes
      at += this.needed
      this.needed = headerBytes
      if (crc32(data.subarray(start, at)) !== u32(data, start - 4)) {
        throw new FrameError("corrupted", `a frame of ${size} bytes whose check value is wrong`)
      }
      if (!onFrame(data, start, at)) return
    }
    if (at < data.length) {
      this.chunks.push(data.subarray(at))
      this.held = data.length - at
    }
  }
}

const u32 = (bytes: Uint8Array, at: number): number =>
  bytes[at]! * 0x1000000 + (bytes[at + 1]! << 16) + (bytes[at + 2]! << 8) + bytes[at + 3]!

/** Completes a frame in place. `bytes` has room for the header and the payload. */
export const seal = (bytes: Uint8Array): void => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
  view.setUint32(0, bytes.length - headerBytes)
  view.setUint32(4, crc32(bytes.subarray(headerBytes)))
}

/**
 * A heartbeat. Both sides of an authenticated connection send it: a frame with one message on channel 0 that names no
 * channel. Without it, TCP notices a lost host only after minutes, or after hours if no data is sent.
 */
const beatPayload = Uint8Array.of(0, 0, 0, 1, 0)

export const isBeat = (data: Uint8Array, start: number, end: number): boolean =>
  end - start === beatPayload.length && beatPayload.every((byte, i) => data[start + i] === byte)

export const frame = (payload: Uint8Array): Uint8Array => {
  const out = Buffer.allocUnsafe(headerBytes + payload.length)
  out.set(payload, headerBytes)
  seal(out)
  return out
}

export const beat: Uint8Array = frame(beatPayload)
