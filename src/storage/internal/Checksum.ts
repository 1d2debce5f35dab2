/** CRC32C, in JavaScript, so that it needs no binary. `zlib.crc32` has another polynomial. */
import crc32c from "crc-32/crc32c.js"

/** Returns the checksum of `bytes`. The seed is the salt, or the checksum of the preceding bytes. */
export const checksum = (bytes: Uint8Array, seed: number): number => crc32c.buf(bytes, seed | 0) >>> 0
