import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import * as fsp from "node:fs/promises"
import { createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { checkOutput, writeFile, writeText } from "../../src/cli/internal/output/outputs.js"

const scratch = Effect.acquireRelease(
  Effect.promise(() => fsp.mkdtemp(join(tmpdir(), "outputs-"))),
  (folder) => Effect.promise(() => fsp.rm(folder, { recursive: true }))
)
const write = (file: string, text: string) => writeText({ option: "--output", file }, text)
const refusal = (file: string) =>
  Effect.map(Effect.flip(write(file, "new")), ({ _tag, message }) => `${_tag}: ${message}`)
const read = (file: string): string => fs.readFileSync(file, "utf8")

describe("files that commands write", () => {
  it.live("an existing file keeps its mode and its owner", () =>
    Effect.gen(function*() {
      const file = join(yield* scratch, "file")
      fs.writeFileSync(file, "old")
      fs.chmodSync(file, 0o640)
      if (process.getuid?.() === 0) fs.chownSync(file, 12, 34)
      const before = fs.statSync(file)
      yield* write(file, "new")
      const after = fs.statSync(file)
      assert.strictEqual(read(file), "new")
      assert.deepStrictEqual([after.mode, after.uid, after.gid], [before.mode, before.uid, before.gid])
    }))

  it.live("a new file has the default mode of the system", () =>
    Effect.gen(function*() {
      const folder = yield* scratch
      fs.writeFileSync(join(folder, "usual"), "")
      yield* write(join(folder, "file"), "new")
      assert.strictEqual(fs.statSync(join(folder, "file")).mode, fs.statSync(join(folder, "usual")).mode)
    }))

  it.live("a symbolic link is kept, and its target is written, even if it does not exist", () =>
    Effect.gen(function*() {
      const folder = yield* scratch
      fs.mkdirSync(join(folder, "there"))
      fs.writeFileSync(join(folder, "there", "old"), "old")
      for (const name of ["old", "absent"]) {
        fs.symlinkSync(join("there", name), join(folder, name))
        fs.symlinkSync(name, join(folder, `${name}-again`))
        yield* write(join(folder, `${name}-again`), "new")
        assert.isTrue(fs.lstatSync(join(folder, name)).isSymbolicLink())
        assert.isTrue(fs.lstatSync(join(folder, `${name}-again`)).isSymbolicLink())
        assert.strictEqual(read(join(folder, "there", name)), "new")
      }
    }))

  it.live("other hard links keep the old content", () =>
    Effect.gen(function*() {
      const folder = yield* scratch
      fs.writeFileSync(join(folder, "file"), "old")
      fs.linkSync(join(folder, "file"), join(folder, "backup"))
      yield* write(join(folder, "file"), "new")
      assert.deepStrictEqual([read(join(folder, "file")), read(join(folder, "backup"))], ["new", "old"])
    }))

  it.live("a pipe receives the content, and remains a pipe", () =>
    Effect.gen(function*() {
      const pipe = join(yield* scratch, "pipe")
      assert.strictEqual(spawnSync("mkfifo", [pipe]).status, 0)
      const reading = fsp.readFile(pipe, "utf8")
      yield* write(pipe, "new")
      assert.strictEqual(yield* Effect.promise(() => reading), "new")
      assert.isTrue(fs.lstatSync(pipe).isFIFO())
    }))

  it.live("a failed run leaves the old file unchanged, and no other file", () =>
    Effect.gen(function*() {
      const folder = yield* scratch
      const file = join(folder, "file")
      fs.writeFileSync(file, "old")
      const half = (file: string) =>
        Effect.andThen(Effect.sync(() => fs.writeFileSync(file, "ne")), Effect.fail("full"))
      assert.strictEqual(yield* Effect.flip(writeFile({ option: "--output", file }, half)), "full")
      assert.strictEqual(read(file), "old")
      assert.deepStrictEqual(fs.readdirSync(folder), ["file"])
    }))

  it.live("a file that cannot be written is refused by name before the work starts", () =>
    Effect.gen(function*() {
      const folder = yield* scratch
      const socket = join(folder, "socket")
      yield* Effect.acquireRelease(
        Effect.callback<ReturnType<typeof createServer>>((resume) => {
          const server = createServer()
          server.listen(socket, () => resume(Effect.succeed(server)))
        }),
        (server) => Effect.promise(() => new Promise((resume) => server.close(resume)))
      )
      fs.symlinkSync("circle", join(folder, "circle"))
      assert.strictEqual(yield* refusal(folder), `BadInput: --output: ${folder}: is a folder`)
      assert.strictEqual(yield* refusal(`${folder}/new/`), `BadInput: --output: ${folder}/new/: is a folder`)
      assert.strictEqual(yield* refusal(socket), `BadInput: --output: ${socket}: is a socket`)
      assert.match(yield* refusal(join(folder, "circle")), /^BadInput: .*too many symbolic links/)
      const lost = join(folder, "none", "file")
      assert.strictEqual(yield* refusal(lost), `BadInput: --output: ${lost}: its folder does not exist`)
      assert.strictEqual((yield* Effect.flip(checkOutput({ option: "--output", file: lost })))._tag, "BadInput")
      assert.deepStrictEqual(fs.readdirSync(folder).toSorted(), ["circle", "socket"])
    }))
})
