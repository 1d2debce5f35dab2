/** Threads of a program that `tsx` runs. A small package stands in for it, and registers its hooks where `tsx` does. */
import { expect, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"

const files = {
  "node_modules/tsx/package.json": `{ "exports": { ".": "./dist/loader.mjs", "./esm/api": "./api.mjs" } }`,
  "node_modules/tsx/dist/loader.mjs": `import * as threads from "node:worker_threads"
    import { register } from "../api.mjs"
    if (threads.isMainThread || threads.isInternalThread === false) register()`,
  "node_modules/tsx/api.mjs": `import Module from "node:module"
    export const register = () => Module.register(import.meta.url)
    export const load = (url, context, next) => !url.endsWith(".ts") ? next(url, context)
      : { format: "module", source: "console.log('compiled')", shortCircuit: true }`,
  "behavior.ts": "",
  "main.mjs": `import { Worker } from "node:worker_threads"
    import { entryOf } from "${new URL("../../build/src/actor/internal/threads/entry.js", import.meta.url)}"
    new Worker(entryOf(new URL("behavior.ts", import.meta.url).href))`
}

it("a thread loads its module through tsx, however the process was given it", async ({ onTestFinished }) => {
  const cwd = mkdtempSync(join(tmpdir(), "synod loader "))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true })
    writeFileSync(join(cwd, name), text)
  }
  const loader = pathToFileURL(join(cwd, "node_modules/tsx/dist/loader.mjs")).href
  for (const [NODE_OPTIONS, ...flags] of [["", "--import", loader], ["", "--import=tsx"], ["--import tsx"]]) {
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, "main.mjs"], {
      cwd,
      env: { NODE_OPTIONS }
    })
    expect(stdout).toBe("compiled\n")
  }
})
