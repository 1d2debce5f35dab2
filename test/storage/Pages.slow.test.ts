import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Choice from "../../src/core/Choice.js"
import type { PageName, PageReader } from "../../src/core/Pages.js"
import * as DiskFaults from "../../src/storage/DiskFaults.js"
import * as MemoryDisk from "../../src/storage/MemoryDisk.js"
import type { Pages } from "../../src/storage/Pages.js"
import type { Journal, StorageService } from "../../src/storage/Storage.js"
import { scaled } from "../scale.js"
import { PageCache } from "./pageCache.js"
import { cluster, fileStorage, node, show, text } from "./support.js"

/** Opens a journal with its pages, uses both and closes them. */
const use = <A, E>(storage: StorageService, f: (pages: Pages, journal: Journal) => Effect.Effect<A, E>) =>
  Effect.scoped(Effect.gen(function*() {
    const journal = yield* storage.open({ node, cluster })
    return yield* f(yield* journal.pages!, journal)
  }))

/** A value of 16 numbers, and its image: a page for each four numbers, and a root. */
type Value = ReadonlyArray<number>
const paths = (value: Value, size: number): ReadonlyArray<Value> =>
  Array.from({ length: value.length / size }, (_, i) => value.slice(i * size, (i + 1) * size))

/** Remembers the pages of parts that did not change, as the state of a machine does. */
type Known = Map<string, PageName>

const written = function*(value: Value, pages: Pages, known: Known): Generator<void, PageName> {
  const key = value.join()
  const before = known.get(key)
  if (before !== undefined && pages.has(before)) return before
  const children: Array<PageName> = []
  if (value.length > 4) {
    for (const part of paths(value, value.length / 4)) children.push(yield* written(part, pages, known))
  }
  yield
  const name = pages.write({
    children,
    bytes: children.length > 0 ? text("") : text(`${key} ${" ".repeat(value[0]! * 7)}`)
  })
  known.set(key, name)
  return name
}

const valueOf = (reader: PageReader, name: PageName): Value => {
  const { bytes, children } = reader.read(name)
  return children.length > 0
    ? children.flatMap((child) => valueOf(reader, child))
    : new TextDecoder().decode(bytes).trim().split(",").map(Number)
}

interface Disk {
  readonly storage: () => StorageService
  /** Loses power, now or at some later sync. */
  readonly crash: (choice: Choice.Choice) => void
  /** The next process starts. */
  readonly restart: () => void
}

const memory = (): Disk => {
  const disk = MemoryDisk.make()
  return {
    storage: () => disk.storage,
    crash: (choice) => disk.crash(node, choice.below(2, "frames"), () => Choice.chance(choice, "page")),
    restart: () => {}
  }
}

const files = (choice: Choice.Choice): Disk => {
  let left = Infinity
  let next: PageCache | undefined
  const lose = () => {
    if (left-- !== 0) return false
    next = disk.powerLoss()
    return true
  }
  let disk = new PageCache(choice, lose)
  return {
    storage: () => fileStorage("/pages", {}, disk.files),
    crash: (choice) => {
      left = choice.below(4, "syncs")
      if (left === 0) lose()
    },
    restart: () => {
      left = Infinity
      disk = next ?? disk
      next = undefined
    }
  }
}

it.effect("a hold that has ended protects nothing, although holds overlap without a gap", () =>
  Effect.forEach([memory(), files(Choice.random(1))], (disk) =>
    use(disk.storage(), (pages) =>
      Effect.gen(function*() {
        let before = { release: () => {}, root: pages.write({ children: [], bytes: text("first") }) }
        for (let i = 0; i < 10; i++) {
          const release = pages.hold()
          const root = pages.write({ children: [], bytes: text(`image ${i}`) })
          yield* pages.flush
          yield* pages.retain([before.root])
          expect(pages.sizeOf(root)).toBeGreaterThan(0)
          expect(pages.stats().pages).toBe(2)
          before.release()
          before = { release, root }
        }
      }))))

const laws = (name: string, make: (choice: Choice.Choice) => Disk) =>
  it.effect(`${name}: whatever crashes, the last image that the journal names is complete, and so is every other that exists`, () =>
    Effect.gen(function*() {
      const seen = { images: 0, interrupted: 0, deleted: 0 }
      for (let seed = 1; seed <= scaled(12); seed++) {
        const choice = Choice.random(seed)
        const disk = make(choice)
        const images = new Map<PageName, Value>()
        let safe = 0
        for (let life = 0; life < 6; life++) {
          disk.restart()
          const known: Known = new Map()
          const ended = yield* Effect.exit(use(disk.storage(), (pages, journal) =>
            Effect.gen(function*() {
              const roots = show(journal.recovered.frames)
              expect(roots.length, `seed ${seed}, start ${life}`).toBeGreaterThanOrEqual(safe)
              safe = roots.length
              let root = roots.at(-1)
              let value: Value = root === undefined ? Array.from({ length: 16 }, (_, i) => i) : images.get(root)!
              if (root !== undefined) expect(valueOf(pages, root), `seed ${seed}, start ${life}`).toEqual(value)
              for (const [name, value] of images) if (pages.has(name)) expect(valueOf(pages, name)).toEqual(value)
              for (let image = 0; image < 5; image++) {
                const at = choice.below(16, "at")
                value = value.with(at, choice.below(100, "number")).with(at >> 1, 1)
                const release = pages.hold()
                const writing = written(value, pages, known)
                let step = writing.next()
                for (; step.done !== true; step = writing.next()) {
                  if (choice.below(30, "crash") === 29) disk.crash(choice)
                  if (root !== undefined && choice.below(20, "tidy") === 19) yield* pages.retain([root])
                }
                images.set(step.value, value)
                yield* pages.flush
                yield* journal.append([text(step.value)])
                safe++
                root = step.value
                seen.images++
                const { pages: before } = pages.stats()
                yield* pages.retain([step.value])
                release()
                expect(valueOf(pages, step.value)).toEqual(value)
                if (pages.stats().pages < before) seen.deleted++
              }
            })))
          if (Exit.isFailure(ended)) {
            seen.interrupted++
            expect(String(ended.cause), `seed ${seed}, start ${life}`).toMatch(/EIO|closed/)
          }
        }
      }
      expect(Math.min(...Object.values(seen))).toBeGreaterThan(25)
    }))

describe("pages of a journal", () => {
  laws("a memory disk", memory)
  laws("pack files", files)

  it.effect("a simulated failure of the disk fails the flush with its code", () => {
    const { control, decorated } = DiskFaults.make(MemoryDisk.make().storage)
    return use(decorated, (pages) =>
      Effect.gen(function*() {
        const root = pages.write({ children: [], bytes: text("kept") })
        yield* pages.flush
        yield* control.setNode(node, { failure: { code: "ENOSPC" } })
        expect(yield* Effect.flip(pages.flush)).toMatchObject({ _tag: "StorageFailed", code: "ENOSPC" })
        expect(pages.read(root).bytes).toEqual(text("kept"))
      }))
  })
})
