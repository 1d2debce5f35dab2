import { execFile } from "node:child_process"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"
import { childFlags } from "../flags.js"
import { isSoak } from "../scale.js"

const script = fileURLToPath(new URL("../../scripts/planted-bugs.mjs", import.meta.url))

/** Each bug takes two runs of the swarm. Without names, the script plants all that have a saved seed. */
const bugs = isSoak ? [] : ["former-owner-commits"]

it("the swarm finds each planted bug that has a saved seed", { timeout: 900_000 }, async () => {
  const output = await new Promise<string>((resolve) =>
    execFile(
      process.execPath,
      [...childFlags, script, "--gate", ...bugs],
      (_, stdout, stderr) => resolve(stdout + stderr)
    )
  )
  expect(output).toMatch(/^found ([1-9]\d*) of \1,/m)
})
