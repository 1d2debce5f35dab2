/** Journals whose files were damaged, truncated or lost. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as fs from "node:fs"
import { type FileSystem, nodeFileSystem } from "../../src/storage/internal/FileSystem.js"
import { markBytes } from "../../src/storage/internal/Format.js"
import type { AppendError } from "../../src/storage/StorageError.js"
import { inSoak } from "../scale.js"
import { fileStorage, life, recovered, show, temporary, text } from "./support.js"

/** The last frame does not fit into the sector in which it begins. The frames before it do. */
const values = ["one", "two|2", "three", "four", "five".repeat(50)]

/**
 * How the log ended: it was closed; the process died while the journal was idle; or the host died too, and unsynced
 * data is lost.
 */
type End = "closed" | "killed" | "power"

const filesOf = (directory: string) =>
  new Map<string, Uint8Array>(
    fs.readdirSync(directory).filter((name) => !name.startsWith("LOCK")).map((name) => [
      name,
      fs.readFileSync(`${directory}/${name}`)
    ])
  )

/** A disk that loses unsynced data when the host dies: the marks that are written separately. */
const losing: FileSystem = {
  ...nodeFileSystem,
  write: (fd, bytes, offset, length, position, done) =>
    length === markBytes ? done(null, length) : nodeFileSystem.write(fd, bytes, offset, length, position, done)
}

/** Waits for the event loop, so that an idle journal has written its mark. */
const turn: Effect.Effect<void> = Effect.callback((resume) => {
  setImmediate(() => setImmediate(() => resume(Effect.void)))
})

/**
 * Writes a small log in which each frame is a batch, and returns the content of every file, to damage copies of them.
 */
const smallLog = (end: End) =>
  Effect.gen(function*() {
    const directory = yield* temporary
    const killed = yield* life(
      fileStorage(directory, {}, end === "power" ? losing : nodeFileSystem),
      (journal) =>
        Effect.forEach(values, (value) => journal.append(value.split("|").map(text)), { discard: true }).pipe(
          Effect.andThen(turn),
          Effect.andThen(Effect.sync(() => filesOf(directory)))
        )
    )
    return end === "closed" ? filesOf(directory) : killed
  })

const restore = (directory: string, files: ReadonlyMap<string, Uint8Array>) => {
  for (const name of fs.readdirSync(directory)) fs.unlinkSync(`${directory}/${name}`)
  for (const [name, bytes] of files) fs.writeFileSync(`${directory}/${name}`, bytes)
}

const segment = "segment-0000000000000001.log"

/**
 * Opens a damaged copy. It must recover the whole log or all but its last frame, or refuse it and leave every byte
 * unchanged.
 */
const judge = (directory: string, files: ReadonlyMap<string, Uint8Array>, where: string) =>
  Effect.gen(function*() {
    restore(directory, files)
    const result = yield* Effect.result(recovered(fileStorage(directory)))
    if (Result.isSuccess(result)) {
      const found = show(result.success.frames)
      const all = show(values.map((value) => value.split("|").map(text)))
      expect(found.length, where).toBeGreaterThanOrEqual(values.length - 1)
      expect(found, where).toEqual(all.slice(0, found.length))
      expect(show((yield* recovered(fileStorage(directory))).frames), where).toEqual(found)
      return found.length === all.length ? "whole" : "cut"
    }
    expect(result.failure._tag, where).toBe("StorageCorrupt")
    for (const [name, bytes] of files) {
      expect(Buffer.compare(fs.readFileSync(`${directory}/${name}`), bytes), `${where}: ${name}`).toBe(0)
    }
    return "refused"
  })

describe("damage", () => {
  for (
    const [end, isCut] of [...inSoak(["closed", false] as const), ["killed", false], ["power", true]] as const
  ) {
    it.effect(
      `a flipped byte anywhere in a segment is detected${isCut ? ", or removes at most the last frame" : ""}: ${end}`,
      () =>
        Effect.gen(function*() {
          const log = yield* smallLog(end)
          const directory = yield* temporary
          const original = log.get(segment)!
          const used = original.findLastIndex((byte) => byte !== 0) + 1
          const verdicts = { refused: 0, cut: 0, whole: 0 }
          for (let at = 0; at < used + 24; at++) {
            const bytes = Uint8Array.from(original)
            bytes[at] = bytes[at]! ^ (1 << (at % 8))
            verdicts[yield* judge(directory, new Map(log).set(segment, bytes), `byte ${at}`)]++
          }
          expect(verdicts.refused).toBeGreaterThan(200)
          expect(verdicts.whole).toBeGreaterThan(10)
          if (isCut) expect(verdicts.cut).toBeGreaterThan(20)
          else expect(verdicts.cut).toBe(0)
        })
    )
  }

  it.effect("a truncated segment is detected at every length", () =>
    Effect.gen(function*() {
      const log = yield* smallLog("power")
      const directory = yield* temporary
      const original = log.get(segment)!
      for (let length = 0; length < original.length; length += length < 400 ? 7 : 97) {
        const files = new Map(log).set(segment, original.subarray(0, length))
        expect(yield* judge(directory, files, `length ${length}`)).toBe("refused")
      }
    }))

  it.effect("a damaged last frame is detected also after a power loss, if one sector has the frame and its mark", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const storage = fileStorage(directory, {}, losing)
      const files = yield* life(storage, (journal) =>
        Effect.gen(function*() {
          yield* journal.append([text("first")])
          yield* journal.append([text("last")])
          return filesOf(directory)
        }))
      const bytes = Buffer.from(files.get(segment)!)
      bytes[bytes.indexOf("last")]! ^= 1
      restore(directory, files.set(segment, bytes))
      const error = yield* Effect.flip(recovered(storage))
      expect(error).toMatchObject({ _tag: "StorageCorrupt", offset: 64 + 56 })
      expect(error.message).toContain("a mark")
    }))

  it.effect("an error names the file and the offset of the first missing frame", () =>
    Effect.gen(function*() {
      const log = yield* smallLog("power")
      const directory = yield* temporary
      const bytes = Uint8Array.from(log.get(segment)!)
      bytes[64 + 48 + 20] = 0xff
      restore(directory, new Map(log).set(segment, bytes))
      const error = yield* Effect.flip(recovered(fileStorage(directory)))
      expect(error).toMatchObject({ _tag: "StorageCorrupt", file: `${directory}/${segment}`, offset: 64 + 48 })
      expect(error.message).toContain("at byte 112")
    }))

  it.effect("a flipped byte anywhere in the header is detected, and so is a missing header", () =>
    Effect.gen(function*() {
      const log = yield* smallLog("power")
      const directory = yield* temporary
      const header = log.get("HEADER")!
      for (let at = 0; at < header.length; at++) {
        const bytes = Uint8Array.from(header)
        bytes[at] = bytes[at]! ^ 0x10
        expect(yield* judge(directory, new Map(log).set("HEADER", bytes), `byte ${at}`)).toBe("refused")
      }
      const without = new Map(log)
      without.delete("HEADER")
      expect(yield* judge(directory, without, "no header")).toBe("refused")
    }))

  it.effect("an interrupted batch is removed from its gap on, even if later frames of it reached the disk", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const storage = fileStorage(directory, {}, losing)
      const files = yield* life(storage, (journal) =>
        Effect.gen(function*() {
          yield* journal.append([text("durable")])
          // a short text may also occur in the random bytes of a file
          for (const value of ["b1", "in the gap"]) journal.unsafeAppend([text(value)], () => undefined)
          yield* journal.append([text("after the gap"), new Uint8Array(600)]) // the batch spans two sectors
          return filesOf(directory)
        }))
      const bytes = Buffer.from(files.get(segment)!)
      bytes[bytes.indexOf("in the gap")] = 0
      restore(directory, files.set(segment, bytes))
      const path = `${directory}/${segment}`
      yield* life(storage, (journal) =>
        Effect.gen(function*() {
          expect(show(journal.recovered.frames)).toEqual(["durable", "b1"])
          yield* journal.append([text("new")])
        }))
      expect(show((yield* recovered(storage)).frames)).toEqual(["durable", "b1", "new"])
      expect(fs.readFileSync(path).includes("after the gap")).toBe(false)
    }))

  for (const end of ["closed", "killed"] as const) {
    it.effect(`missing segments are detected, also the last one or all of them: ${end}`, () =>
      Effect.gen(function*() {
        const directory = yield* temporary
        const storage = fileStorage(directory)
        const killed = yield* life(storage, (journal) =>
          Effect.gen(function*() {
            for (let i = 0; i < 12; i++) yield* journal.append([new Uint8Array(900).fill(i)])
            return filesOf(directory)
          }))
        const files = end === "closed" ? filesOf(directory) : killed
        const names = [...files.keys()].filter((name) => name.endsWith(".log")).toSorted()
        expect(names.length).toBe(3)
        restore(directory, files)
        expect((yield* recovered(storage)).frames.length).toBe(12)
        // the prepared successor of the last segment contains no data
        expect([...files.keys()].filter((name) => name.endsWith(".log.tmp")).length).toBe(end === "killed" ? 1 : 0)
        expect(fs.readdirSync(directory).filter((name) => name.endsWith(".tmp"))).toEqual([])
        for (const gone of [names.slice(2), names.slice(1), names]) {
          const left = new Map([...files].filter(([name]) => !gone.includes(name)))
          restore(directory, left)
          const error = yield* Effect.flip(recovered(storage))
          expect(error).toMatchObject({ _tag: "StorageCorrupt", file: `${directory}/${names[2]}` })
          expect(error.message).toContain("the segment is missing")
          expect([...filesOf(directory).keys()].filter((name) => name.endsWith(".log")).toSorted()).toEqual(
            names.filter((name) => !gone.includes(name))
          )
        }
      }))
  }

  it.effect("a damaged checkpoint, a missing segment and a gap in an older segment are detected", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const storage = fileStorage(directory)
      yield* life(storage, (journal) =>
        Effect.gen(function*() {
          for (let i = 0; i < 12; i++) {
            yield* journal.append([new Uint8Array(900).fill(i)])
            if (i === 4) yield* journal.checkpoint(text("checkpoint"), 5)
          }
        }))
      const names = fs.readdirSync(directory).filter((name) => name.startsWith("segment")).toSorted()
      expect(names.length).toBe(2)
      const files = new Map<string, Uint8Array>(
        filesOf(directory)
      )
      const refused = (name: string, change: ((bytes: Buffer) => Buffer) | undefined) =>
        Effect.gen(function*() {
          const copy = new Map(files)
          if (change === undefined) copy.delete(name)
          else copy.set(name, change(Buffer.from(files.get(name)!)))
          restore(directory, copy)
          expect(yield* Effect.flip(recovered(storage)), name).toMatchObject({ _tag: "StorageCorrupt" })
        })
      yield* refused("CHECKPOINT", (bytes) => bytes.fill(1, bytes.length - 1))
      yield* refused("CHECKPOINT", (bytes) => bytes.subarray(0, bytes.length - 1))
      yield* refused("CHECKPOINT", undefined)
      yield* refused(names[0]!, (bytes) => bytes.fill(0, 3000))
      yield* refused(names[0]!, undefined)
    }))
})

/** Fails the nth operation that changes the disk. Later ones succeed. */
const failing = (nth: number, code: string): { readonly files: FileSystem; readonly calls: () => number } => {
  let calls = 0
  const error = () => Object.assign(new Error(`${code}: injected`), { code })
  const gate = <A>(run: () => Promise<A>): Promise<A> => ++calls === nth ? Promise.reject(error()) : run()
  return {
    calls: () => calls,
    files: {
      ...nodeFileSystem,
      open: (path, flags) => gate(() => nodeFileSystem.open(path, flags)),
      rename: (from, to) => gate(() => nodeFileSystem.rename(from, to)),
      fsync: (fd) => gate(() => nodeFileSystem.fsync(fd)),
      write: (fd, bytes, offset, length, position, done) => {
        if (++calls === nth) done(error(), 0)
        else nodeFileSystem.write(fd, bytes, offset, Math.max(1, length >> 1), position, done)
      },
      commit: (fd, bytes, offset, length, position, done) => {
        if (++calls === nth) done(error(), 0)
        else nodeFileSystem.commit(fd, bytes, offset, Math.max(1, length >> 1), position, done)
      }
    }
  }
}

describe("a failing file system", () => {
  it.effect(
    "at any operation: the journal stays failed, every pending append gets the error, and acknowledged frames remain",
    () =>
      Effect.gen(function*() {
        let failures = 0
        for (let nth = 1;; nth++) {
          const directory = yield* temporary
          const disk = failing(nth, "ENOSPC")
          const acknowledged: Array<string> = []
          const outcome = yield* Effect.result(
            life(fileStorage(directory, {}, disk.files), (journal) =>
              Effect.gen(function*() {
                for (let i = 0; i < 3; i++) {
                  const errors: Array<AppendError | undefined> = []
                  const append = (value: string) =>
                    journal.unsafeAppend([text(value), new Uint8Array(1400)], (error) => {
                      errors.push(error)
                      if (error === undefined) acknowledged.push(value)
                    })
                  append(`${i}a`)
                  append(`${i}b`)
                  const last = yield* Effect.result(journal.append([]))
                  expect(errors.length).toBe(2)
                  if (Result.isFailure(last)) {
                    expect(last.failure._tag).toBe("StorageFailed")
                    expect(last.failure.message).toContain("the disk is full (ENOSPC)")
                    const checkpoint = yield* Effect.result(journal.checkpoint(text("c"), 0))
                    expect(Result.isFailure(checkpoint)).toBe(true)
                    expect(yield* Effect.orDie(Effect.flip(journal.append([text("later")])))).toBe(last.failure)
                    return
                  }
                  if (i === 1) {
                    yield* Effect.ignore(journal.checkpoint(text("c"), 3))
                  }
                }
              }))
          )
          if (Result.isFailure(outcome)) {
            expect(outcome.failure._tag).toBe("StorageFailed")
          }
          const after = yield* recovered(fileStorage(directory))
          const expected = show(after.frames).map((frame) => frame.slice(0, 2)).filter((value) =>
            value.endsWith("a") || value.endsWith("b")
          )
          const covered = after.checkpointUpTo === 3 ? ["0a", "0b"] : []
          const found = [...covered, ...expected]
          for (const value of acknowledged) {
            expect(found, `operation ${nth}`).toContain(value)
          }
          if (disk.calls() < nth) {
            break
          }
          failures++
        }
        expect(failures).toBeGreaterThan(25)
      })
  )
})

describe("group commit", () => {
  it.effect("acknowledges only after a sync, runs one sync at a time, and forms the next batch meanwhile", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const held: Array<() => void> = []
      let most = 0
      let arrived = () => {}
      const files: FileSystem = {
        ...nodeFileSystem,
        commit: (...write) => {
          held.push(() => nodeFileSystem.commit(...write))
          most = Math.max(most, held.length)
          arrived()
        }
      }
      const reached = Effect.callback<void>((resume) => {
        arrived = () => resume(Effect.void)
        if (held.length > 0) arrived()
      })
      yield* life(fileStorage(directory, {}, files), (journal) =>
        Effect.gen(function*() {
          const heard: Array<number> = []
          journal.unsafeAppend([text("1")], () => heard.push(1))
          yield* reached
          const last = Effect.callback<void>((resume) => {
            journal.unsafeAppend([text("2")], () => heard.push(2))
            journal.unsafeAppend([text("3")], () => resume(Effect.void))
            arrived = () => held.shift()?.()
            held.shift()?.()
          })
          expect(heard).toEqual([])
          expect(journal.stats()).toMatchObject({ batches: 0, durableSequence: 0 })
          yield* last
          expect(heard).toEqual([1, 2])
          expect(most).toBe(1)
          expect(journal.stats()).toMatchObject({ batches: 2, durableSequence: 3 })
        }))
    }))
})
