/** A journal on a file system with two rules of Windows: a folder has no sync, and a locked file cannot be read. */
import { expect, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { type FileSystem, fileSystemOf, withFile } from "../../src/storage/internal/FileSystem.js"
import { cluster, fileStorage, node, temporary, text } from "./support.js"

const refused = (code: string) => Promise.reject(Object.assign(new Error(code), { code }))

const windows = (): FileSystem => {
  const files = fileSystemOf("win32")
  const { fsync, readFile, tryLock } = files
  vi.spyOn(files, "fsync").mockImplementation((fd) => fs.fstatSync(fd).isDirectory() ? refused("EPERM") : fsync(fd))
  vi.spyOn(files, "readFile").mockImplementation(async (path) =>
    await withFile(files, path, "r+", tryLock) === false ? refused("EBUSY") : readFile(path)
  )
  return files
}

it.live("a journal makes its folders, refuses a second holder, and opens for it afterwards", () =>
  Effect.gen(function*() {
    const directory = `${yield* temporary}/new/data`
    // with another path, only the lock file shows the holder
    const other = fileStorage(directory, {}, { ...windows(), realpath: (path) => Promise.resolve(`${path}/.`) })
    yield* Effect.scoped(Effect.gen(function*() {
      const journal = yield* fileStorage(directory, {}, windows()).open({ node, cluster })
      yield* journal.append([text("kept")])
      expect(yield* Effect.flip(other.open({ node, cluster }))).toMatchObject({ _tag: "StorageLocked", pid: 0 })
    }))
    yield* other.open({ node, cluster })
  }))
