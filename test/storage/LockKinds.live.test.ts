/** Holders with each kind of lock meet processes with each other kind, in the same container and in another one. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import * as fs from "node:fs"
import { type FileSystem, fileSystemOf } from "../../src/storage/internal/FileSystem.js"
import { kernelLocks } from "../../src/storage/internal/KernelLock.js"
import { acquire } from "../../src/storage/internal/Lock.js"
import { temporary, writeProgram } from "./support.js"

const kinds = ["package", "command", "none"] as const
const pairs = kinds.flatMap((holder) => kinds.map((second) => ({ holder, second, name: `${holder}-${second}` })))

/** Holds each folder with the kind that its name begins with. */
const holder = `
import { fileSystemOf } from "./storage/internal/FileSystem.js"
import { kernelLocks } from "./storage/internal/KernelLock.js"
import { acquire } from "./storage/internal/Lock.js"
const locks = { package: kernelLocks(), command: kernelLocks(() => undefined), none: kernelLocks(() => undefined, "/none") }
for (const name of process.argv.slice(2)) {
  const files = fileSystemOf("linux", locks[name.split("-")[0]])
  await acquire({ ...files, neighbours: { ...files.neighbours, beatMillis: 20 } }, name)
}
console.log("held")
setInterval(() => {}, 1000)
`

const filesOf = (kind: (typeof kinds)[number], beatMillis: number): FileSystem => {
  const locks = kind === "package" ? kernelLocks() : kernelLocks(() => undefined, kind === "none" ? "/none" : "flock")
  const files = fileSystemOf("linux", locks)
  return { ...files, neighbours: { ...files.neighbours!, beatMillis } }
}

const attempt = (files: FileSystem, folder: string): Promise<string> =>
  acquire(files, folder).then(({ release }) => release().then(() => "taken"), (error) => error.detail ?? error._tag)

const container = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
const hasFlock = process.platform === "linux" && spawnSync("flock", ["--version"]).error === undefined
const hasNamespaces = spawnSync(container[0]!, [...container.slice(1), "true"]).status === 0

const start = (prefix: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const root = yield* temporary
    writeProgram(root, "holder.js", holder)
    for (const { name } of pairs) fs.mkdirSync(`${root}/${name}`)
    const [command, ...rest] = [...prefix, process.execPath, "holder.js", ...pairs.map(({ name }) => name)]
    const child = yield* Effect.acquireRelease(
      Effect.sync(() => spawn(command!, rest, { cwd: root, stdio: ["ignore", "pipe", "inherit"] })),
      (running) => Effect.sync(() => running.kill("SIGKILL"))
    )
    yield* Effect.promise(() => once(child.stdout, "data"))
    return {
      root,
      kill: Effect.promise(() => (child.kill("SIGKILL"), once(child, "close"))),
      /** Returns the outcome for each pair. */
      attempts: (beatMillis: number) =>
        Effect.promise(async () =>
          Object.fromEntries(
            await Promise.all(pairs.map(async ({ name, second }) => [
              name,
              await attempt(filesOf(second, beatMillis), `${root}/${name}`)
            ]))
          )
        )
    }
  })

const all = (outcome: string) => Object.fromEntries(pairs.map(({ name }) => [name, outcome]))

describe.skipIf(!hasFlock)("processes with any two kinds of lock", () => {
  for (const [where, prefix] of [["the same container", []], ["another container", container]] as const) {
    it.live.skipIf(prefix.length > 0 && !hasNamespaces)(
      `exclude each other in ${where}, until the holder is killed`,
      () =>
        Effect.gen(function*() {
          const { attempts, kill } = yield* start(prefix)
          expect(yield* attempts(500)).toEqual(all("StorageLocked"))
          yield* kill
          expect(yield* attempts(5)).toEqual(all("taken"))
        })
    )
  }

  it.live.skipIf(!hasNamespaces)(
    "take a folder whose lock file has only three lines, after its holder was killed",
    () =>
      Effect.gen(function*() {
        const { attempts, kill, root } = yield* start(container)
        for (const { holder, name } of pairs) {
          const path = `${root}/${name}/LOCK.0000000000000001`
          const [pid, begun] = fs.readFileSync(path, "utf8").split("\n")
          fs.writeFileSync(path, `${pid}\n${begun}\n${holder === "none" ? "process" : "kernel"}\n`)
        }
        expect(yield* attempts(500)).toMatchObject({
          "package-package": "StorageLocked",
          "command-command": "StorageLocked"
        })
        yield* kill
        expect(yield* attempts(5)).toEqual(all("taken"))
      })
  )
})
