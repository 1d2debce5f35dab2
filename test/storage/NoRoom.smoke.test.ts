/** Each form in which the system says that there is no room counts as a full disk. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { constants } from "node:os"
import { errorOf, failureOf } from "../../src/services/consensus/internal/replica/disk/lmdb/errors.js"
import { fileDevice } from "../../src/services/consensus/internal/replica/disk/lmdb/open.js"
import { isDiskFull } from "../../src/services/consensus/internal/replica/status/obstacle.js"
import { type FileSystem, lackOfRoom, nodeFileSystem } from "../../src/storage/internal/FileSystem.js"
import { fileStorage, life, recovered, show, temporary, text } from "./support.js"

const { EDQUOT, EFBIG, EIO } = constants.errno
const errorWith = (fields: object) => Object.assign(new Error("refused"), fields)

describe.skipIf(process.platform === "win32")("no room", () => {
  it.live.each([
    { code: "EDQUOT", errno: -EDQUOT },
    { code: "UNKNOWN", errno: -EDQUOT },
    { code: `Unknown system error -${EDQUOT}`, errno: -EDQUOT },
    { code: "EFBIG", errno: -EFBIG }
  ])(
    "$code is a full disk for a journal, its pages and its start, and damages nothing",
    (fields) =>
      Effect.gen(function*() {
        const directory = yield* temporary
        let isFull = false
        const refusing = (write: FileSystem["write"]): FileSystem["write"] => (...given) =>
          isFull ? given[5](errorWith(fields), 0) : write(...given)
        const { commit, write } = nodeFileSystem
        const storage = fileStorage(
          directory,
          {},
          { ...nodeFileSystem, commit: refusing(commit), write: refusing(write) }
        )
        const errors = yield* life(storage, (journal) =>
          Effect.scoped(Effect.gen(function*() {
            const pages = yield* journal.pages!
            yield* journal.append([text("kept")])
            isFull = true
            pages.write({ children: [], bytes: text("page") })
            return [yield* Effect.flip(journal.append([text("refused")])), yield* Effect.flip(pages.flush)]
          })))
        for (const error of [...errors, yield* Effect.flip(recovered(storage))]) {
          expect([isDiskFull(error), error.message]).toEqual([true, expect.stringContaining("the disk is full")])
        }
        isFull = false
        expect(show((yield* recovered(storage)).frames)).toEqual(["kept"])
      })
  )

  it.each([
    { code: EDQUOT, probe: undefined, found: "EDQUOT" },
    { code: EFBIG, probe: undefined, found: "EFBIG" },
    { code: EIO, probe: "EDQUOT", found: "EDQUOT" }, // a short write
    { code: EIO, probe: undefined, found: "EIO" }
  ])("the error $code of LMDB is $found if a test for room finds $probe", async ({ code, found, probe }) => {
    const device = { ...fileDevice, lackOfRoom: async () => probe }
    const error = errorOf("the writing", "file", await failureOf(device, "file", Promise.reject(errorWith({ code }))))
    expect([error, isDiskFull(error)]).toMatchObject([{ code: found }, found !== "EIO"])
  })

  it.live("a test for room leaves nothing behind", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      expect(yield* Effect.promise(() => lackOfRoom(`${directory}/data`))).toBeUndefined()
      expect(fs.readdirSync(directory)).toEqual([])
    }))
})
