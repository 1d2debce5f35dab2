/** Tests journals of one node with all kinds of names, on disks that treat names differently. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { existsSync, readdirSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import * as NodeId from "synod/core/NodeId"
import { type FileSystem, nodeFileSystem } from "../../src/storage/internal/FileSystem.js"
import { fileStorage, temporary } from "./support.js"

/** A disk on which names that differ only in case are the same. It keeps the first one. */
const careless = (root: string): FileSystem => {
  const known = (path: string): string => {
    if (path.length <= root.length) return path
    const [folder, name] = [known(dirname(path)), basename(path)]
    const all = existsSync(folder) ? readdirSync(folder) : []
    return join(folder, all.find((one) => one.toLowerCase() === name.toLowerCase()) ?? name)
  }
  let made = Promise.resolve()
  return {
    ...nodeFileSystem,
    // one at a time, because such a disk never creates two folders with equal names
    mkdir: (path) => made = made.then(() => nodeFileSystem.mkdir(known(path))),
    readdir: (path) => nodeFileSystem.readdir(known(path)),
    realpath: (path) => nodeFileSystem.realpath(known(path)),
    exists: (path) => nodeFileSystem.exists(known(path)),
    readFile: (path) => nodeFileSystem.readFile(known(path)),
    open: (path, flags) => nodeFileSystem.open(known(path), flags),
    rename: (from, to) => nodeFileSystem.rename(known(from), known(to)),
    link: (from, to) => nodeFileSystem.link(known(from), known(to)),
    unlink: (path) => nodeFileSystem.unlink(known(path))
  }
}

const names = ["Stock", "stock", "STOCK", "a/b", "a%2Fb", "..", "L".repeat(500), `${"L".repeat(499)}M`, "é".repeat(60)]

describe("journals with names", () => {
  for (const disk of ["that is case-sensitive", "that is not"]) {
    it.live(`law: each journal recovers its own frames, on a disk ${disk}`, () =>
      Effect.gen(function*() {
        const root = yield* temporary
        const storage = fileStorage(root, {}, disk === "that is not" ? careless(root) : nodeFileSystem)
        const open = (journal: string) => storage.open({ node: NodeId.make("a"), cluster: "c", journal })
        const bytes = (text: string) => new TextEncoder().encode(text)
        yield* Effect.scoped(
          Effect.forEach(names, (name) => Effect.flatMap(open(name), (journal) => journal.append([bytes(name)])), {
            concurrency: "unbounded"
          })
        )
        for (const name of names.toReversed()) {
          const { recovered } = yield* Effect.scoped(open(name))
          expect(recovered.frames.map(([record]) => new TextDecoder().decode(record))).toEqual([name])
        }
      }))
  }
})
