import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import * as fs from "node:fs"
import process from "node:process"
import type { PageName } from "../../src/core/Pages.js"
import * as Prng from "../../src/core/Prng.js"
import { type FileSystem, nodeFileSystem } from "../../src/storage/internal/FileSystem.js"
import type { Pages } from "../../src/storage/Pages.js"
import type { Journal, StorageService } from "../../src/storage/Storage.js"
import { scaled } from "../scale.js"
import { cluster, fileStorage, node, show, temporary, writeProgram } from "./support.js"

const use = <A, E>(storage: StorageService, f: (pages: Pages, journal: Journal) => Effect.Effect<A, E>) =>
  Effect.scoped(Effect.gen(function*() {
    const journal = yield* storage.open({ node, cluster })
    return yield* f(yield* journal.pages!, journal)
  }))

const packsIn = (directory: string) => fs.readdirSync(directory).filter((name) => name.startsWith("pages-"))

/** Writes a page for each number, and a root above them. */
const image = (pages: Pages, numbers: ReadonlyArray<number>): PageName =>
  pages.write({
    children: numbers.map((number) => pages.write({ children: [], bytes: new Uint8Array(3_000).fill(number) })),
    bytes: new Uint8Array()
  })

const numbersOf = (pages: Pages, root: PageName): ReadonlyArray<number> =>
  pages.read(root).children.map((child) => {
    const { bytes } = pages.read(child)
    expect(bytes.every((byte) => byte === bytes[0])).toBe(true)
    return bytes[0]!
  })

/**
 * Writes an image after the other, each with one new page among 300, and deletes what earlier ones needed. The journal
 * names the newest image. Prints its number once it is durable.
 */
const writer = `import * as Effect from "effect/Effect"
import { makeFile } from "./storage/internal/FileStorage.js"
import { nodeFileSystem } from "./storage/internal/FileSystem.js"
const storage = makeFile({ directory: process.argv[2] }, nodeFileSystem)
Effect.runPromise(Effect.scoped(Effect.gen(function*() {
  const journal = yield* storage.open({ node: "a", cluster: "test" })
  const pages = yield* journal.pages
  const encode = (value) => new TextEncoder().encode(value)
  for (let number = journal.recovered.frames.length + 1;; number++) {
    const release = pages.hold()
    const children = []
    for (let i = 0; i < 300; i++) {
      const version = number - ((number + i) % 300)
      children.push(pages.write({ children: [], bytes: encode(i + " " + version + " ".repeat(5_000)) }))
    }
    const root = pages.write({ children, bytes: encode(String(number)) })
    yield* pages.flush
    yield* journal.append([encode(root)])
    process.stdout.write(number + "\\n")
    yield* pages.retain([root])
    release()
  }
})))
`

/** Runs the writer until it has printed `count` lines and some more time has passed. Returns the last number. */
const killAfter = (script: string, directory: string, count: number, millis: number): Promise<number> =>
  new Promise((resolve, reject) => {
    const running = spawn(process.execPath, [script, directory], { stdio: ["ignore", "pipe", "pipe"] })
    let said = ""
    let problem = ""
    running.stderr.on("data", (chunk) => problem += String(chunk))
    running.stdout.on("data", (chunk) => {
      said += String(chunk)
      if (said.split("\n").length > count) setTimeout(() => running.kill("SIGKILL"), millis)
    })
    running.on("error", reject)
    running.on("close", (_code, signal) => {
      if (signal !== "SIGKILL") return reject(new Error(problem))
      return resolve(Number(said.slice(0, said.lastIndexOf("\n")).split("\n").at(-1)))
    })
  })

const rounds = scaled(2, 3)

describe("pages in files", () => {
  it.effect(
    "processes killed at random moments leave the last acknowledged image complete",
    () =>
      Effect.gen(function*() {
        const folder = yield* temporary
        const directory = yield* temporary
        writeProgram(folder, "writer.js", writer)
        const draw = Prng.make(2027)
        for (let round = 1; round <= rounds; round++) {
          const acknowledged = yield* Effect.promise(() =>
            killAfter(`${folder}/writer.js`, directory, 1 + draw.below(6), draw.below(20))
          )
          yield* use(
            fileStorage(directory, { segmentBytes: 1 << 24 }),
            (pages, { recovered: { frames } }) =>
              Effect.gen(function*() {
                expect(frames.length).toBeGreaterThanOrEqual(acknowledged)
                const root = show(frames).at(-1)!
                const { bytes, children } = pages.read(root)
                expect(new TextDecoder().decode(bytes)).toBe(String(frames.length))
                for (const [i, child] of children.entries()) {
                  const version = frames.length - ((frames.length + i) % 300)
                  expect(new TextDecoder().decode(pages.read(child).bytes).trimEnd()).toBe(`${i} ${version}`)
                }
                yield* pages.retain([root])
                expect(pages.stats().pages).toBe(301)
              })
          )
        }
      })
  )

  it.effect("deleted pages free their space, and few files remain", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const numbers = Array.from({ length: 100 }, () => 0)
      let root = ""
      for (let life = 0; life < 2; life++) {
        yield* use(fileStorage(directory), (pages) =>
          Effect.gen(function*() {
            for (let i = 0; i < 20; i++) {
              numbers[(i * 7) % 100]!++
              root = image(pages, numbers)
              yield* pages.flush
              yield* pages.retain([root])
              const { bytes, usedBytes } = pages.stats()
              expect(usedBytes).toBeLessThanOrEqual(2 * bytes)
            }
            expect(numbersOf(pages, root)).toEqual(numbers)
          }))
      }
      expect(packsIn(directory).length).toBeLessThanOrEqual(17)
      yield* use(fileStorage(directory), (pages) => Effect.sync(() => expect(numbersOf(pages, root)).toEqual(numbers)))
    }))

  it.effect("what a reader or a hold needs is kept, and an unfinished image leaves nothing", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const [first, last] = yield* use(fileStorage(directory), (pages) =>
        Effect.gen(function*() {
          const [first, second] = [image(pages, [1, 2, 3]), image(pages, [3, 4])]
          yield* pages.flush
          const reader = pages.readerOf(first)
          const release = pages.hold()
          expect(pages.has(second)).toBe(true)
          const last = image(pages, [5])
          yield* pages.retain([last])
          expect(numbersOf(pages, second)).toEqual([3, 4])
          release()
          yield* pages.retain([last])
          expect(pages.has(second)).toBe(false)
          expect(() => pages.read(second)).toThrow(`page ${second} is lost`)
          expect(reader.read(first).children.map((child) => reader.read(child).bytes[0])).toEqual([1, 2, 3])
          expect(yield* Effect.flip(pages.retain([second]))).toMatchObject({ _tag: "PageLost", page: second })
          return [first, last] as const
        }))
      expect(packsIn(directory).some((name) => name.endsWith(".tmp"))).toBe(false)
      yield* use(fileStorage(directory), (pages) =>
        Effect.sync(() => {
          expect(numbersOf(pages, first)).toEqual([1, 2, 3])
          expect(pages.has(last)).toBe(false)
        }))
    }))

  it.effect("a damaged page is lost when it is read, and a damaged index when it is opened", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const root = yield* use(fileStorage(directory), (pages) =>
        Effect.as(pages.flush, image(pages, [1])).pipe(
          Effect.tap(pages.flush)
        ))
      const damage = (at: (size: number) => number) => {
        const file = `${directory}/${packsIn(directory)[0]}`
        const bytes = fs.readFileSync(file)
        bytes[at(bytes.length)]! ^= 1
        fs.writeFileSync(file, bytes)
        return file
      }
      damage(() => 100)
      damage(() => 48 + 3) // the highest byte of the first page's number of children
      yield* use(fileStorage(directory), (pages) =>
        Effect.sync(() => {
          expect(() => numbersOf(pages, root)).toThrow("its bytes are damaged")
          const { bytes, children } = pages.readUnchecked(pages.read(root).children[0]!)
          expect([children, bytes.length, bytes.indexOf(0)]).toEqual([[], 3_000, 100 - 48 - 4])
        }))
      const file = damage((size) => size - 1)
      const error = yield* Effect.flip(use(fileStorage(directory), () => Effect.void))
      expect(error).toMatchObject({ _tag: "StorageCorrupt", detail: "the index of the pages is damaged" })
      expect(fs.existsSync(file)).toBe(true)
      expect(packsIn(directory).length).toBe(1)
    }))

  it.effect("preloads neighbours by one read, up to a limit, and skips missing pages", () =>
    Effect.gen(function*() {
      const lengths: Array<number> = []
      const files: FileSystem = {
        ...nodeFileSystem,
        preload: (fd, position, length) => (lengths.push(length), nodeFileSystem.preload!(fd, position, length))
      }
      yield* use(fileStorage(yield* temporary, {}, files), (pages) =>
        Effect.gen(function*() {
          const { children } = pages.read(image(pages, Array.from({ length: 40 }, (_, i) => i)))
          yield* pages.flush
          const names = [children[1]!, "0".repeat(32), children[39]!, children[0]!, children[2]!]
          yield* pages.preload(names, 3 * 3_004)
          yield* pages.preload(names, 1)
        }))
      expect(lengths).toEqual([2 * 3_004, 3_004, 3_004])
    }))

  it.effect("a full disk fails the flush with its code, and durable pages can still be read", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      let isFull = false
      const files: FileSystem = {
        ...nodeFileSystem,
        write: (fd, bytes, offset, length, position, done) =>
          isFull
            ? done(Object.assign(new Error("no space left on device"), { code: "ENOSPC" }), 0)
            : nodeFileSystem.write(fd, bytes, offset, length, position, done)
      }
      const root = yield* use(fileStorage(directory, {}, files), (pages) =>
        Effect.gen(function*() {
          const root = image(pages, [1, 2])
          yield* pages.flush
          isFull = true
          image(pages, [1, 3])
          const error = yield* Effect.flip(pages.flush)
          expect(error).toMatchObject({ _tag: "StorageFailed", code: "ENOSPC" })
          expect(error.message).toContain("the disk is full")
          expect(yield* Effect.flip(pages.flush)).toBe(error)
          expect(numbersOf(pages, root)).toEqual([1, 2])
          isFull = false
          return root
        }))
      yield* use(fileStorage(directory), (pages) =>
        Effect.sync(() => {
          expect(pages.stats().pages).toBe(3)
          expect(numbersOf(pages, root)).toEqual([1, 2])
        }))
    }))
})
