import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { Worker } from "node:worker_threads"
import { type FileSystem, nodeFileSystem } from "../../src/storage/internal/FileSystem.js"
import type { Journal } from "../../src/storage/Storage.js"
import { cluster, fileStorage, life, node, recovered, show, temporary, text, writeProgram } from "./support.js"

/**
 * Opens the folder, appends a frame, prints that it was acknowledged, and then keeps the folder open. Prints the error
 * if it cannot open the folder.
 */
const holder = `import * as Effect from "effect/Effect"
import { parentPort, workerData } from "node:worker_threads"
import { makeFile } from "./storage/internal/FileStorage.js"
import { nodeFileSystem } from "./storage/internal/FileSystem.js"
const say = (text) => parentPort === null ? process.stdout.write(text) : parentPort.postMessage(text)
const storage = makeFile({ directory: workerData ?? process.argv[2], segmentBytes: 4096 }, nodeFileSystem)
Effect.runPromise(Effect.scoped(Effect.gen(function*() {
  const journal = yield* storage.open({ node: "a", cluster: "test" })
  yield* journal.append([new TextEncoder().encode("held")])
  say("acknowledged")
  setInterval(() => {}, 1000)
  yield* Effect.never
}))).catch((error) => say(error.message))
`

const program = Effect.map(temporary, (folder) => {
  writeProgram(folder, "holder.js", holder)
  return `${folder}/holder.js`
})

/** As in a container: the process has pid 1 and sees no others. */
const contained = ["--pid", "--fork", "--kill-child", "--mount-proc"]
const hasNamespaces = spawnSync("unshare", [...contained, "true"]).status === 0

const start = (script: string, directory: string): Effect.Effect<ChildProcess, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() =>
      spawn("unshare", [...contained, process.execPath, script, directory], { stdio: ["ignore", "pipe", "inherit"] })
    ),
    (running) => Effect.sync(() => running.kill("SIGKILL"))
  )
const said = (running: ChildProcess): Effect.Effect<string> =>
  Effect.callback((resume) => {
    running.stdout?.once("data", (data) => resume(Effect.succeed(String(data))))
  })

/** A file system without locks. Another container can take a journal from a process that it does not see. */
const lockless: FileSystem = { ...nodeFileSystem, tryLock: () => Promise.resolve(undefined) }

/**
 * Opens the folder like another container while this process holds it: with another path, and without seeing the
 * process in the lock file.
 */
const fromElsewhere = (directory: string) => {
  const name = fs.readdirSync(directory).find((name) => name.startsWith("LOCK"))
  const file = `${directory}/${name}`
  fs.writeFileSync(file, fs.readFileSync(file, "utf8").replace(/^\d+/, "999999999"))
  return fileStorage(directory, {}, { ...lockless, realpath: (path) => Promise.resolve(`${path}/.`) })
}

describe("a folder that two processes want to open", () => {
  it.effect.skipIf(!hasNamespaces)(
    "a container that cannot see the holder's process is refused, and a killed holder is replaced immediately",
    () =>
      Effect.gen(function*() {
        const [script, directory] = [yield* program, yield* temporary]
        const first = yield* start(script, directory)
        expect(yield* said(first)).toBe("acknowledged")
        expect(yield* said(yield* start(script, directory))).toContain(
          "is held by process 1: a journal can be open only once"
        )
        expect((yield* Effect.flip(recovered(fileStorage(directory))))._tag).toBe("StorageLocked")
        first.kill("SIGKILL")
        expect(show((yield* recovered(fileStorage(directory))).frames)).toEqual(["held"])
      })
  )

  it.effect("a thread holds the lock until it ends, in any way", () =>
    Effect.gen(function*() {
      const [script, directory] = [yield* program, yield* temporary]
      const thread = new Worker(script, { workerData: directory })
      expect(
        yield* Effect.callback<string>((resume) => {
          thread.once("message", (message) => resume(Effect.succeed(String(message))))
        })
      ).toBe("acknowledged")
      expect((yield* Effect.flip(recovered(fileStorage(directory))))._tag).toBe("StorageLocked")
      yield* Effect.promise(() => thread.terminate())
      expect(show((yield* recovered(fileStorage(directory))).frames)).toEqual(["held"])
    }))

  it.effect("a copy made while the folder was open can be opened", () =>
    Effect.gen(function*() {
      const [directory, copy] = [yield* temporary, yield* temporary]
      yield* life(fileStorage(directory), (journal) =>
        Effect.gen(function*() {
          yield* journal.append([text("a")])
          fs.cpSync(directory, copy, { recursive: true })
          expect(show((yield* recovered(fileStorage(copy))).frames)).toEqual(["a"])
        }))
    }))

  it.effect("without kernel locks, a replaced journal acknowledges and changes nothing more", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      const displaced = (journal: Journal) =>
        Effect.gen(function*() {
          yield* journal.append([text("first")])
          const other = yield* fromElsewhere(directory).open({ node, cluster })
          expect(show(other.recovered.frames)).toEqual(["first"])
          yield* other.append([text("second")])
          const refusal = yield* Effect.flip(journal.append([text("lost")]))
          expect(refusal.message).toContain("another process has taken over the folder")
          expect(yield* Effect.flip(journal.checkpoint(text("lost"), 1))).toBe(refusal)
          yield* other.append([text("third")])
        })
      yield* life(fileStorage(directory, {}, lockless), (journal) => Effect.scoped(displaced(journal)))
      expect(show((yield* recovered(fileStorage(directory))).frames)).toEqual(["first", "second", "third"])
    }))

  it.effect("without kernel locks, a journal that is replaced during a write does not acknowledge it", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      let atCommit = () => {}
      const files: FileSystem = {
        ...lockless,
        commit: (fd, bytes, offset, length, position, done) => {
          atCommit()
          nodeFileSystem.commit(fd, bytes, offset, length, position, done)
        }
      }
      yield* life(fileStorage(directory, {}, files), (journal) =>
        Effect.gen(function*() {
          yield* journal.append([text("first")])
          const lock = fs.readdirSync(directory).find((name) => name.startsWith("LOCK"))
          atCommit = () => fs.renameSync(`${directory}/${lock}`, `${directory}/LOCK.0000000000000009`)
          expect((yield* Effect.flip(journal.append([text("second")])))._tag).toBe("StorageFailed")
        }))
    }))
})
