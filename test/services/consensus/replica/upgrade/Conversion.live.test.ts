/** Data with a whole image, as Synod 0.1.0 writes them, are converted into pages by a process that is killed. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { buildSync } from "esbuild"
import { spawn } from "node:child_process"
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import * as Prng from "synod/core/Prng"

/**
 * Usage: IMAGE_BYTES FIRST COUNT FOLDER... Prints what it finds in each folder, and then writes keys and prints each
 * one that was acknowledged.
 */
const child = `
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { layerMemory } from "../../../../../src/network/Network.js"
import { KeyValue } from "../../../../../src/services/key-value/KeyValue.js"
import { layer } from "../../../../../src/services/consensus/Raft.js"
import { layerFile } from "../../../../../src/storage/Storage.js"
import { isReference, PagedImages } from "../../../../../src/services/consensus/internal/replica/snapshot/pagedImages.js"
let isPaged = false
const { read } = PagedImages.prototype
PagedImages.prototype.read = function(data, readUnder) {
  isPaged = isReference(data)
  return read.call(this, data, readUnder)
}
const [limit, first, count, ...folders] = process.argv.slice(2)
const live = (directory) => KeyValue.layer.pipe(
  Layer.provide(layer({ node: "a", nodes: ["a"], snapshotEvery: 4, checkpointBytes: 65536, pagedImageBytes: Number(limit) })),
  Layer.provide(layerFile({ directory, segmentBytes: 65536 })),
  Layer.provide(layerMemory()),
  Layer.provide(Logger.layer([]))
)
const say = (line) => process.stdout.write(line + "\\n")
const act = Effect.gen(function*() {
  const { put, replica } = yield* KeyValue
  const found = yield* replica.read((state) => [...state].map(([key, value]) => [Number(key), value.length]))
  say(JSON.stringify({ found, isPaged }))
  isPaged = false
  for (let i = Number(first); i < Number(first) + Number(count); i++) {
    yield* put(String(i), "x".repeat(i * 50))
    say(String(i))
  }
})
for (const folder of folders) await Effect.runPromise(Effect.scoped(Effect.provide(act, live(folder))))
`

/** Writes the child as one file, which starts quickly. */
const writeChild = (folder: string): string => {
  const root = fileURLToPath(new URL("../../../../..", import.meta.url))
  const outfile = join(folder, "child.mjs")
  buildSync({
    stdin: { contents: child, resolveDir: fileURLToPath(new URL(".", import.meta.url)) },
    bundle: true,
    platform: "node",
    format: "esm",
    outfile,
    logLevel: "error"
  })
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"))
  return outfile
}

interface Found {
  readonly found: ReadonlyArray<readonly [key: number, length: number]>
  readonly isPaged: boolean
}

/**
 * Runs the child and returns its lines. With `killed` it is killed some milliseconds after it has printed some lines.
 */
const run = async (
  script: string,
  args: ReadonlyArray<string | number>,
  killed?: { readonly lines: number; readonly millis: number }
): Promise<ReadonlyArray<string>> => {
  const running = spawn(process.execPath, [script, ...args.map(String)], { stdio: ["ignore", "pipe", "inherit"] })
  let said = ""
  running.stdout.on("data", (chunk) => {
    said += String(chunk)
    if (killed !== undefined && said.split("\n").length > killed.lines) {
      setTimeout(() => running.kill("SIGKILL"), killed.millis)
    }
  })
  const end = await new Promise((resolve) => running.on("close", (code, signal) => resolve(code ?? signal)))
  expect(end, said).toBe(killed === undefined ? 0 : "SIGKILL")
  return said.slice(0, said.lastIndexOf("\n")).split("\n")
}

it.live("law: a conversion that is killed at any moment loses no acknowledged write", () =>
  Effect.promise(async () => {
    const folder = mkdtempSync(join(tmpdir(), "synod-conversion-"))
    try {
      const script = writeChild(folder)
      const whole = join(folder, "whole")
      await run(script, [Infinity, 1, 40, whole])
      const draw = Prng.make(21)
      // an image is due after about 22 keys, and is complete long before the last kill
      const killed = [
        ...Array.from({ length: 3 }, () => ({ lines: 20 + draw.below(12), millis: draw.below(12) })),
        { lines: 150, millis: 0 }
      ]
      const folders = killed.map((_, i) => join(folder, String(i)))
      const lasts = await Promise.all(killed.map(async (moment, i) => {
        cpSync(whole, folders[i]!, { recursive: true })
        return Number((await run(script, [16_384, 41, 10_000, folders[i]!], moment)).at(-1))
      }))
      // with this option a clean stop writes the image as a whole again
      const all = (await run(script, [Infinity, 0, 0, ...folders, ...folders])).map((line) => JSON.parse(line) as Found)
      const after = all.slice(0, folders.length)
      for (const [i, { found }] of after.entries()) {
        const lengths = new Map(found)
        const lost = Array.from({ length: lasts[i]! }, (_, key) => key + 1).filter((key) =>
          lengths.get(key) !== key * 50
        )
        expect(lost, `killed after ${JSON.stringify(killed[i])}`).toEqual([])
      }
      expect(after.map(({ isPaged }) => isPaged)).toEqual(expect.arrayContaining([true]))
      expect(all.slice(folders.length)).toEqual(after.map(({ found }) => ({ found, isPaged: false })))
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  }))
