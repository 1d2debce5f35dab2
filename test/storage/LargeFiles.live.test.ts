/** Journals whose files are too large for one system call. */
import { describe, expect, it, vi } from "@effect/vitest"
import crc32c from "crc-32/crc32c.js"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { nodeFileSystem, readWhole, writeAll } from "../../src/storage/internal/FileSystem.js"
import { fileStorage, life, recovered, temporary } from "./support.js"

const original = crc32c.buf

/** Node reads and writes at most 2^31 - 1 bytes at once. These tests use a few bytes per call instead. */
describe("files that need several calls to read or write", () => {
  it.effect("are written and read completely", () =>
    Effect.gen(function*() {
      const path = `${yield* temporary}/file`
      const bytes = Uint8Array.from({ length: 1_000 }, (_, i) => i % 251)
      const lengths: Array<number> = []
      const write: typeof nodeFileSystem.write = (fd, bytes, offset, length, position, done) => {
        lengths.push(length)
        nodeFileSystem.write(fd, bytes, offset, length, position, done)
      }
      const fd = fs.openSync(path, "w")
      const error = yield* Effect.callback<Error | null>((resume) =>
        writeAll(write, fd, bytes, bytes.length, 0, (error) => resume(Effect.succeed(error)), 300)
      )
      fs.closeSync(fd)
      expect([error, lengths]).toEqual([null, [300, 300, 300, 100]])
      for (const piece of [1, 7, 999, 1_000, 1_001]) {
        expect([...yield* Effect.promise(() => readWhole(path, piece))]).toEqual([...bytes])
      }
    }))

  it.effect("a checkpoint is recovered completely if the journal reads in small pieces", () =>
    Effect.gen(function*() {
      const files = { ...nodeFileSystem, readFile: (path: string) => readWhole(path, 1_000) }
      const storage = fileStorage(yield* temporary, {}, files)
      const bytes = Uint8Array.from({ length: 100_000 }, (_, i) => i % 253)
      yield* life(storage, (journal) => journal.checkpoint(bytes, 0))
      expect(Buffer.compare((yield* recovered(storage)).checkpoint!, bytes)).toBe(0)
    }))
})

describe("a large journal", () => {
  it.live("is checked in short turns when it is opened", () =>
    Effect.gen(function*() {
      const storage = fileStorage(yield* temporary, { segmentBytes: 4_194_304 })
      const bytes = new Uint8Array(1_048_576).fill(7)
      yield* life(storage, (journal) =>
        Effect.gen(function*() {
          yield* journal.checkpoint(new Uint8Array(8 * bytes.length).fill(9), 0)
          for (let i = 0; i < 8; i++) yield* journal.append([bytes])
        }))
      let longest = 0
      let turn = 0
      const checksum = vi.spyOn(crc32c, "buf").mockImplementation((input, seed) => {
        if (turn === 0) setImmediate(() => turn = 0)
        turn += input.length
        longest = Math.max(longest, turn)
        return original(input, seed)
      })
      const { checkpoint, frames } = yield* recovered(storage)
      checksum.mockRestore()
      expect([checkpoint!.length, frames.length]).toEqual([8 * bytes.length, 8])
      expect(longest).toBeGreaterThan(bytes.length)
      expect(longest).toBeLessThan(2 * bytes.length)
    }))
})
