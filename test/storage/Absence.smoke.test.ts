/** What a journal cannot read or does not know is never taken for a new folder. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { cluster, fileStorage, life, node, recovered, temporary, text } from "./support.js"

const written = Effect.tap(temporary, (folder) => life(fileStorage(folder), (journal) => journal.append([text("a")])))

describe.skipIf(process.platform === "win32")("a folder is not new", () => {
  it.live.each(["HEADER", "CHECKPOINT"])(
    "if its %s is a link to a missing file",
    (name) =>
      Effect.gen(function*() {
        const folder = yield* name === "HEADER" ? temporary : written
        fs.symlinkSync(`${folder}/unmounted/${name}`, `${folder}/${name}`)
        expect((yield* Effect.flip(recovered(fileStorage(folder)))).message).toMatch(/link to a missing file/)
      })
  )

  it.live("if it is a link to a missing folder", () =>
    Effect.gen(function*() {
      const folder = yield* temporary
      fs.symlinkSync(`${folder}/unmounted`, `${folder}/data`)
      const storage = fileStorage(`${folder}/data`)
      expect((yield* Effect.flip(storage.journals!(node, [])))._tag).toBe("StorageFailed")
      for (const journal of [undefined, "named"]) {
        expect((yield* Effect.flip(storage.open({ node, cluster, journal })))._tag).toBe("StorageFailed")
      }
      expect(fs.readdirSync(folder)).toEqual(["data"])
    }))

  it.live("if the system cannot tell whether it exists", () =>
    Effect.gen(function*() {
      const folder = yield* temporary
      fs.symlinkSync(`${folder}/loop`, `${folder}/loop`)
      const listing = fileStorage(`${folder}/loop/data`).journals!(node, [])
      expect(yield* Effect.flip(listing)).toMatchObject({ code: "ELOOP" })
    }))

  it.live("if another program has renamed its files", () =>
    Effect.gen(function*() {
      const folder = yield* written
      for (const name of fs.readdirSync(folder)) fs.renameSync(`${folder}/${name}`, `${folder}/${name}.gz`)
      expect((yield* Effect.flip(recovered(fileStorage(folder)))).message).toMatch(/missing, but .*\.gz exists/)
    }))
})
