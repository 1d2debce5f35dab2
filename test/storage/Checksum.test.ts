/** Files store these checksums, so they never change. */
import { expect, it } from "@effect/vitest"
import { checksum } from "../../src/storage/internal/Checksum.js"

it("is CRC32C", () => {
  expect(checksum(new TextEncoder().encode("123456789"), 0)).toBe(0xe3069283)
})

it("of a long input is the one that the instruction of the processor gives, with any seed", () => {
  const bytes = Uint8Array.from({ length: 70_000 }, (_, i) => i * i % 251).subarray(3, 3 + 65_536)
  expect([0, 1, 0x7fff_ffff, 0xffff_ffff, -5].map((seed) => checksum(bytes, seed)))
    .toEqual([1546735098, 933134811, 796472903, 3507386017, 2052927700])
})
