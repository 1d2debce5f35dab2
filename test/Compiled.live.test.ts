/** A run of the tests loads src only from its own compiled folder, whatever an earlier run has left in vitest's cache. */
import { execFile } from "node:child_process"
import { rm } from "node:fs/promises"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { expect, it, onTestFinished } from "vitest"
import * as Choice from "../src/core/Choice.js"

const pathOf = (path: string) => fileURLToPath(new URL(`../${path}`, import.meta.url))

const ownFolder = "an import of src leads to the folder of this run"

it(ownFolder, async () => {
  const own = await import(pathOf(`build/${process.env["SYNOD_COMPILED"] ?? "src"}/core/Choice.js`))
  expect(Choice.random).toBe(own.random)
})

it("a run with another folder does not take over the imports of this run", async () => {
  const copy = `src-${process.pid}`
  onTestFinished(() => rm(pathOf(`build/${copy}`), { recursive: true, force: true }))
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [pathOf("node_modules/vitest/vitest.mjs"), "run", import.meta.filename, "-t", ownFolder, "--reporter=tap-flat"],
    { cwd: pathOf(""), env: { ...process.env, SYNOD_COMPILED: copy } }
  )
  expect(stdout).toMatch(new RegExp(`^ok .*${ownFolder} # time`, "m"))
})
