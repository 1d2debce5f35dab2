/** Another program takes the name of the open segment, as rsync does. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { segmentName } from "../../src/storage/internal/Recovery.js"
import { fileStorage, life, recovered, show, temporary, text } from "./support.js"

it.live.each(["a copy", "an older copy", "nothing"])(
  "no acknowledged write vanishes in silence if %s replaces the open segment",
  (kind) =>
    Effect.gen(function*() {
      const folder = yield* temporary
      const [storage, segment, copy] = [fileStorage(folder), `${folder}/${segmentName(1)}`, `${folder}/copy`]
      yield* life(storage, (journal) =>
        Effect.gen(function*() {
          yield* journal.append([text("a")])
          fs.copyFileSync(segment, copy)
          if (kind === "an older copy") yield* journal.append([text("b")])
          if (kind === "nothing") fs.rmSync(segment)
          else fs.renameSync(copy, segment)
          expect((yield* Effect.flip(journal.append([text("c")]))).message).toContain("deleted or replaced")
        }))
      if (kind === "a copy") expect(show((yield* recovered(storage)).frames)).toEqual(["a"])
      else expect((yield* Effect.flip(recovered(storage)))._tag).toBe("StorageCorrupt")
    })
)

it.live("a deleted header is written again, so that the journal opens after a kill and after a stop", () =>
  Effect.gen(function*() {
    const [folder, killed] = [yield* temporary, yield* temporary]
    yield* life(fileStorage(folder), (journal) =>
      Effect.gen(function*() {
        yield* journal.append([text("a")])
        fs.rmSync(`${folder}/HEADER`)
        yield* Effect.delay(journal.append([text("b")]), 150)
        fs.cpSync(folder, killed, { recursive: true, filter: (file) => !file.includes("/LOCK.") })
      }))
    yield* life(fileStorage(folder), () => Effect.sync(() => fs.rmSync(`${folder}/HEADER`)))
    for (const one of [killed, folder]) expect(show((yield* recovered(fileStorage(one))).frames)).toEqual(["a", "b"])
  }))

it.live("a journal whose folder is deleted says so", () =>
  Effect.gen(function*() {
    const folder = `${yield* temporary}/data`
    yield* life(fileStorage(folder), (journal) =>
      Effect.gen(function*() {
        yield* journal.append([text("a")])
        fs.rmSync(folder, { recursive: true })
        expect((yield* Effect.flip(journal.append([text("b")]))).message).toContain("deleted or moved the folder")
      }))
  }))
