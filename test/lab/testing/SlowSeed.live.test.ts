/** A worker of vitest 3 waits a minute for each answer of the main process. During a seed it cannot read one. */
import { execFile } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { expect, it, onTestFinished } from "vitest"
import { packages } from "../../repository.js"

const root = fileURLToPath(new URL("../../../", import.meta.url))

const busyMainProcess = `
import { writeFileSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
const onTestCaseReady = () => setTimeout(1_000).then(() => writeFileSync("answered", ""))
export default { test: { reporters: ["default", { onTestCaseReady }], server: { deps: { external: [/build.src/] } } } }`

const simulation = `
  import * as Effect from "effect/Effect"
  import { accessSync } from "node:fs"
  import { it } from "../src/lab/testing/Vitest.js"
  it.sim("starts after the answer", { seeds: 1 }, Effect.sync(() => accessSync("answered")))`

it("it.sim starts no seed while a call to vitest is open", async () => {
  const cwd = mkdtempSync(`${root}build/slow-seed-`)
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(`${cwd}/vitest.config.mjs`, busyMainProcess)
  writeFileSync(`${cwd}/seed.test.mjs`, simulation)
  const { stdout } = await promisify(execFile)(process.execPath, [`${packages}/vitest/vitest.mjs`, "run"], {
    cwd
  })
  expect(stdout).toContain("1 passed")
})
