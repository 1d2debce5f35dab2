/** The path of an open store comes to name another one. */
import { expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Option } from "effect"
import * as fs from "node:fs"
import { ActorSystem, KeyValue, Network, ProtocolNode, Raft, Storage } from "synod"
import { ClusterNode } from "synod/cluster"
import { inOneFolder } from "synod/cluster/internal/oneFolder"
import { mediumOf } from "synod/services/consensus/internal/replica/disk/medium"
import { haltOf } from "synod/services/consensus/internal/replica/status/obstacle"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { anchored } from "synod/storage/internal/FileStorage"
import { nodeFileSystem } from "synod/storage/internal/FileSystem"
import { sumOptions } from "../node/sum.js"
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

/** A read waits for the first segment. A swap during its creation would leave a temporary file in the other store. */
const started = KeyValue.get("key")

const ways = {
  "is moved into its place": (root: string) => {
    fs.renameSync(`${root}/first`, `${root}/away`)
    fs.renameSync(`${root}/other`, `${root}/first`)
  },
  "is copied into its place": (root: string) => {
    fs.rmSync(`${root}/first`, { recursive: true })
    fs.cpSync(`${root}/other`, `${root}/first`, { recursive: true })
  },
  "becomes the target of its link": (root: string) => {
    fs.unlinkSync(`${root}/current`)
    fs.symlinkSync("other", `${root}/current`)
  }
}

for (const [way, replace] of Object.entries(ways)) {
  for (const [what, before] of [["is still empty", started], ["has data", KeyValue.put("key", "first")]]) {
    it.live(`the stop of a store that ${what} leaves another one whole, which ${way}`, () =>
      quiet(Effect.gen(function*() {
        const root = yield* temporary
        fs.mkdirSync(`${root}/first`)
        fs.symlinkSync("first", `${root}/current`)
        yield* withStore(`${root}/other/data`, KeyValue.put("key", "other"))
        const [journal] = fs.readdirSync(`${root}/other/data`)
        fs.writeFileSync(`${root}/other/data/${journal}/state/0/data.mdb-open`, "") // as after a crash
        const replacing = Effect.map(before, () => (replace(root), filesIn(`${root}/current/`)))
        const files = yield* withStore(`${root}/current/data`, replacing)
        expect(filesIn(`${root}/current/`)).toEqual(files)
        expect(yield* valueIn(`${root}/current/data`)).toBe("other")
      })))
  }
}

it.live("an earlier copy of a running store opens after it was moved into its place", () =>
  quiet(Effect.gen(function*() {
    const root = yield* temporary
    yield* withStore(
      `${root}/first`,
      Effect.gen(function*() {
        yield* KeyValue.put("key", "copied")
        yield* Effect.sleep(200) // the state on disk is written after the answer
        fs.cpSync(`${root}/first`, `${root}/other`, { recursive: true })
        yield* KeyValue.put("key", "later")
        ways["is moved into its place"](root)
      })
    )
    expect([yield* valueIn(`${root}/first`), yield* valueIn(`${root}/away`)]).toEqual(["copied", "later"])
  })))

it.live.each(["gone", "another"])(
  "a node opens no further journal if its folder is %s",
  (kind) =>
    quiet(Effect.gen(function*() {
      const data = `${yield* temporary}/data`
      const context = yield* Layer.build(Layer.provideMerge(KeyValue.layer, ClusterNode.layer({ data })))
      fs.renameSync(data, `${data}-old`)
      if (kind === "another") fs.mkdirSync(data)
      const opening = Context.get(context, Storage.Storage).open({ node: "a", cluster: "test", journal: "later" })
      expect((yield* Effect.flip(opening)).message).toContain("has moved, deleted or replaced the folder")
      expect(fs.existsSync(data) && fs.readdirSync(data)).toEqual(kind === "another" && [])
    }))
)

it.live.each(["gone", "another"])(
  "nor does it use one during whose opening its folder becomes %s",
  (kind) =>
    Effect.gen(function*() {
      const data = `${yield* temporary}/data`
      const exists = (path: string) => {
        if (path.endsWith("later") && !fs.existsSync(`${data}-old`)) {
          fs.renameSync(data, `${data}-old`)
          if (kind === "another") fs.mkdirSync(data)
        }
        return nodeFileSystem.exists(path)
      }
      const storage = yield* inOneFolder(data, { ...nodeFileSystem, exists })
      yield* Effect.scoped(storage.open({ node: "a", cluster: "test", journal: "first" }))
      const { message } = yield* Effect.flip(storage.open({ node: "a", cluster: "test", journal: "later" }))
      expect(message).toContain(kind === "gone" ? "ENOENT" : "has moved, deleted or replaced the folder")
      expect(fs.existsSync(data)).toBe(kind === "another")
    })
)

it.live("a node that restarts after a crash does not go on with an empty journal", () =>
  quiet(Effect.gen(function*() {
    const data = `${yield* temporary}/data`
    const ground = Layer.merge(Storage.layerFile({ directory: data }), Network.layerMemory())
    const context = yield* Layer.build(Layer.provideMerge(ActorSystem.layer({ node: "a" }), ground))
    const node = yield* Effect.provide(ProtocolNode.make(sumOptions), context)
    yield* node.request(3)
    fs.renameSync(data, `${data}-old`)
    yield* node.crash(new Error("told to"))
    expect((yield* Effect.flip(node.request(4)))._tag).toMatch(/RequestLost|RequestRefused/)
    expect(haltOf((yield* node.await).reason)).toContain("another journal than its own")
  })))

it.live("no state is opened in a folder that has replaced that of the journal", () =>
  Effect.gen(function*() {
    const data = `${yield* temporary}/data`
    fs.mkdirSync(data)
    const { mkdir } = yield* mediumOf({}, data)
    fs.renameSync(data, `${data}-old`)
    fs.mkdirSync(data)
    yield* Effect.promise(() => expect(mkdir(`${data}/state/1`)).rejects.toThrow("replaced the folder"))
  }))

it.live("a store with a relative path continues after process.chdir", () =>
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
