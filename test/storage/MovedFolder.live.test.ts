/** The path of an open store comes to name another one. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import * as fs from "node:fs"
import { KeyValue, Network, Raft, Storage } from "synod"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { anchored } from "synod/storage/internal/FileStorage"
import { quiet } from "../services/support.js"
import { temporary } from "./support.js"

const withStore = (directory: string, story) =>
  Effect.provide(
    story,
    DiskKeyValue.layer.pipe(
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"], timeout: "2 minutes" })),
      Layer.provide([Storage.layerFile({ directory }), Network.layerMemory()])
    )
  )

const valueIn = (directory: string) => Effect.map(withStore(directory, KeyValue.get("key")), Option.getOrUndefined)

const filesIn = (folder: string) =>
  fs.readdirSync(folder, { recursive: true }).toSorted().map((name) => [name, fs.statSync(`${folder}/${name}`).mtimeMs])

const ways = {
  "is moved into its place": (root: string) => {
    fs.renameSync(`${root}/first`, `${root}/away`)
    fs.renameSync(`${root}/other`, `${root}/first`)
  },
  "becomes the target of its link": (root: string) => {
    fs.unlinkSync(`${root}/current`)
    fs.symlinkSync("other", `${root}/current`)
  }
}

for (const [way, replace] of Object.entries(ways)) {
  for (const [what, before] of [["is still empty", Effect.void], ["has data", KeyValue.put("key", "first")]]) {
    it.scopedLive(`the stop of a store that ${what} leaves another one whole, which ${way}`, () =>
      quiet(Effect.gen(function*() {
        const root = yield* temporary
        fs.mkdirSync(`${root}/first`)
        fs.symlinkSync("first", `${root}/current`)
        yield* withStore(`${root}/other/data`, KeyValue.put("key", "other"))
        const [journal] = fs.readdirSync(`${root}/other/data`)
        fs.writeFileSync(`${root}/other/data/${journal}/state/0/data.mdb-open`, "") // as after a crash
        const files = filesIn(`${root}/other`)
        yield* withStore(`${root}/current/data`, Effect.map(before, () => replace(root)))
        expect(filesIn(`${root}/current/`)).toEqual(files)
        expect(yield* valueIn(`${root}/current/data`)).toBe("other")
      })))
  }
}

it.scopedLive("a store with a relative path continues after process.chdir", () =>
  quiet(Effect.gen(function*() {
    const [root, before] = [yield* temporary, process.cwd()]
    yield* Effect.addFinalizer(() => Effect.sync(() => process.chdir(before)))
    fs.mkdirSync(`${root}/elsewhere`)
    process.chdir(root)
    yield* withStore("data", Effect.suspend(() => (process.chdir("elsewhere"), KeyValue.put("key", "value"))))
    expect(yield* valueIn(`${root}/data`)).toBe("value")
  })))

it("a relative path keeps each .., because it may follow a link", () =>
  expect(anchored({ directory: "link/../data" }).directory).toBe(`${process.cwd()}/link/../data`))
