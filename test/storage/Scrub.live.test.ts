/** The search for damage in files that are in use. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { Buffer } from "node:buffer"
import * as fs from "node:fs"
import * as DiskMap from "synod/services/consensus/DiskMap"
import type { Scrub } from "../../src/storage/internal/Salvage.js"
import { call } from "../cli/support.js"
import { cluster, fileStorage, life, node, recovered, temporary, text } from "./support.js"

/** Returns the error of a pass, or "whole". */
const pass = (scrub: Scrub | undefined) =>
  Effect.promise(async () => {
    const steps = scrub!()
    try {
      for await (const _ of steps) continue
      return "whole"
    } catch (error) {
      return String(error)
    }
  })

const overwrite = (file: string, at: number): void => {
  const fd = fs.openSync(file, "r+")
  fs.writeSync(fd, Buffer.alloc(16, 254), 0, 16, at)
  fs.closeSync(fd)
}

const damages = {
  "a wrong head": (file: string) => overwrite(file, 0),
  "wrong content": (file: string) => overwrite(file, 100),
  "a short file": (file: string) => fs.truncateSync(file, 10),
  "a missing file": (file: string) => fs.rmSync(file)
}

const filesOf = (folder: string, pattern: RegExp) =>
  fs.readdirSync(folder).filter((name) => pattern.test(name)).toSorted().map((name) => `${folder}/${name}`)

const record = text("x".repeat(1_000))

for (const [kind, damage] of Object.entries(damages)) {
  it.live.each([0, 1, 2, 3])(
    `a checkpoint repairs a journal with ${kind}: file %i`,
    (file) =>
      Effect.gen(function*() {
        const folder = yield* temporary
        const storage = fileStorage(folder, { segmentBytes: 4_096 })
        yield* life(storage, (journal) =>
          Effect.gen(function*() {
            yield* Effect.repeat(journal.append([record]), { times: 4 })
            yield* journal.checkpoint(record, 1)
            expect(yield* pass(journal.scrub)).toBe("whole")
            damage(filesOf(folder, /^(HEADER|CHECKPOINT|segment.*log)$/)[file]!)
            expect(yield* pass(journal.scrub)).toContain("is damaged")
            yield* journal.append([record])
            expect([5, 6].map(journal.isRepairedBy!)).toEqual([false, true])
            yield* journal.checkpoint(record, 6)
            yield* Effect.repeat(journal.append([record]), { times: 9 })
            expect([yield* pass(journal.scrub), journal.isRepairedBy!(16)]).toEqual(["whole", false])
          }))
        expect((yield* recovered(storage)).frames).toHaveLength(10)
      })
  )

  it.live(`a pack with ${kind} is reported`, () =>
    Effect.gen(function*() {
      const folder = yield* temporary
      const pages = yield* (yield* fileStorage(folder).open({ node, cluster })).pages!
      const found: Array<Error> = []
      pages.salvage!.onDamage((error) => found.push(error))
      pages.write({ children: [], bytes: record })
      yield* pages.flush
      expect(yield* pass(pages.salvage!.scrub)).toBe("whole")
      damage(filesOf(folder, /pack$/)[0]!)
      yield* pass(pages.salvage!.scrub)
      expect(found).toHaveLength(1)
    }))
}

const filled = (folder: string, rows: number) =>
  Effect.tap(DiskMap.engine.open(folder), (state) => {
    state.write(() => {
      for (let i = 0; i < rows; i++) state.data.set(`key ${1e4 + i}`, `value ${i};`.padEnd(300))
    })
    return state.flush
  })

/** Damages the offsets of the nodes in the page of a row, which LMDB would follow. */
const breakPage = (folder: string, row: number): void => {
  const at = fs.readFileSync(`${folder}/data.mdb`).indexOf(`value ${row};`)
  overwrite(`${folder}/data.mdb`, at - at % 4_096 + 24)
}

it.live("writes, checkpoints and deletions during a pass are no damage", () =>
  Effect.gen(function*() {
    const journal = yield* fileStorage(yield* temporary, { segmentBytes: 4_096 }).open({ node, cluster })
    const [pages, state] = [yield* journal.pages!, yield* filled(yield* temporary, 2_000)]
    let rounds = 0
    const writing = yield* Effect.forkChild(Effect.forever(Effect.gen(function*() {
      yield* Effect.repeat(journal.append([record]), { times: 3 })
      yield* journal.checkpoint(record, journal.stats().lastSequence - 2)
      const root = pages.write({ children: [], bytes: text(`page ${++rounds}`) })
      yield* Effect.andThen(pages.flush, pages.retain([root]))
      state.write(() => {
        for (let i = rounds; i < 2_000; i += 50) state.data.delete(`key ${1e4 + i}`)
      })
      yield* state.flush
    })))
    const passes = (scrub: Scrub | undefined) =>
      Effect.repeat(Effect.delay(pass(scrub), 1), { until: (found) => found !== "whole" || rounds >= 10 })
    const found = yield* Effect.forEach([journal.scrub, pages.salvage!.scrub, state.scrub], passes, { concurrency: 3 })
    yield* Fiber.interrupt(writing)
    expect(found).toEqual(["whole", "whole", "whole"])
  }))

it.live.each([0, 1_000, 1_999])(
  "a damaged structure of LMDB is found without a signal: row %i",
  (row) =>
    Effect.gen(function*() {
      const folder = yield* temporary
      const state = yield* filled(folder, 2_000)
      breakPage(folder, row)
      expect(yield* pass(state.scrub)).toMatch(/page \d+ is damaged/)
    })
)

it.live("a start checks all of a large map after two crashes, and not before", () =>
  Effect.gen(function*() {
    let folder = yield* temporary
    yield* Effect.scoped(filled(folder, 200))
    breakPage(folder, 100)
    fs.truncateSync(`${folder}/data.mdb`, 65 * 2 ** 20)
    for (const next of [yield* temporary, yield* temporary]) {
      yield* DiskMap.engine.open(folder)
      fs.cpSync(folder, next, { recursive: true }) // what a crash would leave
      folder = next
    }
    for (let i = 0; i < 2; i++) expect((yield* Effect.flip(DiskMap.engine.open(folder)))._tag).toBe("StorageCorrupt")
  }))

describe("synod admin check", () => {
  it.live.each([".log", ".pack", ".mdb"])(
    "needs no Schema to find damage in a %s",
    (ending) =>
      Effect.gen(function*() {
        const folder = yield* temporary
        const own = `${folder}/journal-orders`
        yield* Effect.scoped(Effect.gen(function*() {
          const journal = yield* fileStorage(folder, { segmentBytes: 4_096 }).open({ node, cluster, journal: "orders" })
          const pages = yield* journal.pages!
          pages.write({ children: [], bytes: record })
          fs.mkdirSync(`${own}/state/0`, { recursive: true })
          yield* Effect.all([journal.append([record]), pages.flush, filled(`${own}/state/0`, 10)])
        }))
        const check = Effect.promise(async () => JSON.parse((await call(["admin", "check", folder, "--json"])).stdout))
        expect(yield* check).toMatchObject({ isWhole: true, journals: ["journal-orders"] })
        if (ending === ".mdb") breakPage(`${own}/state/0`, 5)
        else overwrite(filesOf(own, new RegExp(`${ending}$`))[0]!, 200)
        expect(yield* check).toMatchObject({ isWhole: false, problem: expect.stringContaining(ending) })
      })
  )
})
