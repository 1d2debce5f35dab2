/** The checksum of the files is the same with and without the instruction of the processor. */
import { expect, it } from "@effect/vitest"
import crc32c from "crc-32/crc32c.js"
import { checksum } from "../../src/storage/internal/Checksum.js"

it("is CRC32C", () => {
  expect(checksum(new TextEncoder().encode("123456789"), 0)).toBe(0xe3069283)
})

it("law: long and short inputs have the checksum that JavaScript computes, with any seed and at any offset", () => {
  const bytes = Uint8Array.from({ length: 70_000 }, (_, i) => i * i % 251)
  for (const seed of [0, 1, 0x7fff_ffff, 0xffff_ffff, -5]) {
    for (const length of [0, 1_023, 1_024, 4_099, 65_536]) {
      const part = bytes.subarray(3, 3 + length)
      expect(checksum(part, seed)).toBe(crc32c.buf(part, seed | 0) >>> 0)
    }
  }
})
