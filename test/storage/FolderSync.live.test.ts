/** The names in a data folder are durable before anything depends on them. */
import { assert, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { DiskHost } from "synod/services/consensus/internal/replica/disk/host"
import { nodeFileSystem } from "synod/storage/internal/FileSystem"
import type { Journal } from "synod/storage/Storage"
import { temporary } from "./support.js"

it.live("the folders of a state on disk are synced when they have their content", () =>
  Effect.gen(function*() {
    const folder = fs.realpathSync(yield* temporary)
    const synced = new Map<string, ReadonlyArray<string>>()
    const { fsync } = nodeFileSystem
    const spy = vi.spyOn(nodeFileSystem, "fsync").mockImplementation((fd) => {
      const path = fs.readlinkSync(`/proc/self/fd/${fd}`)
      synced.set(path, fs.readdirSync(path))
      return fsync(fd)
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
    yield* new DiskHost(DiskMap.engine).open({ folder } as Journal, "a")
    assert.include(synced.get(`${folder}/state/0`) ?? [], "data.mdb")
    assert.include(synced.get(`${folder}/state`) ?? [], "0")
  }))

it("only the file system of the storage changes the data of a node", () => {
  /** These write the results of a sort, an export or a command, and not the data of a node. */
  const others = [
    "services/algorithms/Datasets.ts",
    "services/algorithms/internal/sort/replaceFile.ts",
    "services/algorithms/internal/sort/scratchFile.ts",
    "cluster/internal/backup/files.ts",
    "cluster/internal/backup/open.ts"
  ]
  // besides the file system: two parts of the lock, and `owners`, which only reads
  const own = ["FileSystem.ts", "KernelLock.ts", "LockHolder.ts", "owners.ts"].map((name) => `storage/internal/${name}`)
  const users = fs.readdirSync("src", { recursive: true }).map(String).filter((name) =>
    /^(cluster\/internal\/backup|durable|network|node|postgres|services|storage)\/.*\.ts$/.test(name) &&
    /^import (?!\{ (readFileSync|statSync) \}).*"node:fs/m.test(fs.readFileSync(`src/${name}`, "utf8"))
  )
  // the mark of a folder is an empty file, whose loss loses no data
  const mark = "durable/actors/internal/actor-node/folderSigns.ts"
  assert.sameMembers(users, [...others, ...own, mark, "network/internal/tcp/addressFile.ts"]) // the network does not know the storage
})
