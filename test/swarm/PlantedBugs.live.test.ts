import { execFile } from "node:child_process"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"
import { bugs } from "../../scripts/planted-bugs/bugs.mjs"
import { childFlags } from "../flags.js"
import { isSoak } from "../scale.js"

const script = fileURLToPath(new URL("../../scripts/planted-bugs.mjs", import.meta.url))

const outputOf = (args: ReadonlyArray<string>) =>
  new Promise<string>((resolve) =>
    execFile(process.execPath, [...childFlags, script, ...args], (_, stdout, stderr) => resolve(stdout + stderr))
  )

const allFound = /^found ([1-9]\d*) of \1,/m

it("the swarm finds each planted bug that has a saved seed", { timeout: 900_000 }, async () => {
  // each bug takes two runs of the swarm. Without names, the script plants all that have a saved seed
  expect(await outputOf(["--gate", ...isSoak ? [] : ["former-owner-commits"]])).toMatch(allFound)
})

if (isSoak) {
  it("each planted bug that names a test fails that test", { timeout: 900_000 }, async () => {
    expect(await outputOf(bugs.filter(({ test }) => test !== undefined).map(({ name }) => name))).toMatch(allFound)
  })
}
