/** Journals on a disk whose sync fails. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Choice from "../../src/core/Choice.js"
import type { Journal } from "../../src/storage/Storage.js"
import { scaled } from "../scale.js"
import { PageCache } from "./pageCache.js"
import { fileStorage, life, recovered, show, text } from "./support.js"

const storageOn = (disk: PageCache, folder: string) => fileStorage(folder, {}, disk.files)

describe("a disk whose sync fails, with a page cache as in Linux", () => {
  it.effect("a frame that failed but was recovered by a later open is durable from then on", () =>
    Effect.gen(function*() {
      let isBroken = false
      let disk = new PageCache(Choice.benign, () => isBroken)
      const folder = "/refused"
      yield* life(storageOn(disk, folder), (journal) =>
        Effect.gen(function*() {
          yield* journal.append([text("safe")])
          isBroken = true
          expect(yield* Effect.flip(journal.append([text("refused")]))).toMatchObject({ code: "EIO" })
          isBroken = false
        }))
      expect(show((yield* recovered(storageOn(disk, folder))).frames)).toEqual(["safe", "refused"])
      disk = disk.powerLoss()
      yield* life(storageOn(disk, folder), (journal) => {
        expect(show(journal.recovered.frames)).toEqual(["safe", "refused"])
        return journal.append([text("next")])
      })
      disk = disk.powerLoss()
      expect(show((yield* recovered(storageOn(disk, folder))).frames)).toEqual(["safe", "refused", "next"])
    }))

  it.effect("whichever syncs fail, acknowledged and recovered frames survive every power loss", () =>
    Effect.gen(function*() {
      const seen = { failed: 0, refusedAndKept: 0, checkpoints: 0, lost: 0 }
      for (let seed = 1; seed <= scaled(25, 50); seed++) {
        const choice = Choice.random(seed)
        let rate = 0
        let disk = new PageCache(choice, () => Choice.happens(choice, rate, "sync fails"))
        const folder = `/seed-${seed}`
        /** Frames up to this number must survive. */
        let safe = 0
        let appended = 0
        const use = (journal: Journal) =>
          Effect.gen(function*() {
            const { checkpoint, checkpointUpTo, frames } = journal.recovered
            const last = checkpointUpTo + frames.length
            expect(last, `seed ${seed}`).toBeGreaterThanOrEqual(safe)
            expect(last, `seed ${seed}`).toBeLessThanOrEqual(appended)
            if (checkpoint !== undefined) expect(checkpoint).toEqual(text(`up to ${checkpointUpTo}`))
            expect(show(frames).map(Number.parseFloat)).toEqual(frames.map((_, i) => checkpointUpTo + i + 1))
            if (last > safe) seen.refusedAndKept++
            safe = appended = last
            rate = 0.04
            for (let step = choice.below(30, "steps"); step > 0; step--) {
              const size = [0, 10, 300, 1_500][choice.below(4, "size")]!
              appended++
              const written = yield* Effect.exit(journal.append([text(`${appended} ${" ".repeat(size)}`)]))
              if (Exit.isFailure(written)) {
                seen.failed++
                return
              }
              safe = appended
              if (choice.below(6, "checkpoint") === 5) {
                const made = yield* Effect.exit(journal.checkpoint(text(`up to ${safe}`), safe))
                if (Exit.isFailure(made)) return
                seen.checkpoints++
              }
            }
          })
        for (let round = 0; round < 12; round++) {
          const opened = yield* Effect.exit(life(storageOn(disk, folder), use))
          rate = 0
          if (Exit.isFailure(opened)) {
            expect(String(opened.cause), `seed ${seed}, round ${round}`).toContain("EIO")
          }
          if (choice.below(3, "power") === 2) {
            disk = disk.powerLoss()
            seen.lost++
          }
          rate = choice.below(4, "open fails") === 3 ? 0.1 : 0
        }
      }
      expect(Math.min(...Object.values(seen))).toBeGreaterThan(20)
    }))
})
