/** CRC32C. Long inputs use the instruction of the processor, which is four to six times as fast as JavaScript. */
import crc32c from "crc-32/crc32c.js"
import { requireNative } from "./native.js"

interface Native {
  readonly crc32c: (bytes: Uint8Array, seed: number) => number
}

/** The package is optional, and a bundler may leave it out. */
const load = (): Native | undefined => {
  try {
    return requireNative("@node-rs/crc32") as Native
  } catch {
    return undefined
  }
}

/** A call of the package costs as much as 150 bytes in JavaScript. A program with short frames never loads it. */
const nativeBytes = 1_024

let loaded: { readonly native: Native | undefined } | undefined

/** Returns the checksum of `bytes`. The seed is the salt, or the checksum of the preceding bytes. */
export const checksum = (bytes: Uint8Array, seed: number): number => {
  const native = bytes.length < nativeBytes ? undefined : (loaded ??= { native: load() }).native
  return native === undefined ? crc32c.buf(bytes, seed | 0) >>> 0 : native.crc32c(bytes, seed >>> 0)
}
