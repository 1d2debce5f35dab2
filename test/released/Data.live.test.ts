/** Data folders of released versions. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { quiet } from "../services/support.js"
import { expected, read, readBalances, readToken, takeLock, write } from "./contents.js"
import { unpackData, versions } from "./support.js"

const emptyFolder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-released-"))),
  (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
)

const folderOf = (version: string) =>
  Effect.tap(emptyFolder, (folder) => Effect.sync(() => unpackData(version, folder)))

it("there is a released version", () => expect(versions).toContain("7ab07b2"))

it.live("this version can write the data for the tests of the next one", () =>
  quiet(Effect.gen(function*() {
    const folder = yield* emptyFolder
    yield* write(folder)
    const { later, stock, values } = expected
    expect(yield* read(folder, "raft", "once")).toEqual({ later, stock, values })
  })))

describe.each(versions)("data that %s wrote", (version) => {
  it.live.each(["raft", "multi-paxos", "pbft"] as const)(
    "are opened completely, and can be extended: %s",
    (algorithm) =>
      quiet(Effect.gen(function*() {
        const folder = yield* folderOf(version)
        const { later, stock, values } = expected
        expect(yield* read(folder, algorithm, "once")).toEqual({ later, stock, values })
        expect(yield* read(folder, algorithm, "twice")).toEqual({ later: "once", stock, values })
      }))
  )

  it.live("keep the tokens of locks and the balances of transactions", () =>
    quiet(Effect.gen(function*() {
      const folder = yield* folderOf(version)
      expect(yield* takeLock(folder)).toBeGreaterThan(readToken(folder))
      expect(yield* readBalances(folder)).toEqual(expected.balances)
    })))
})
