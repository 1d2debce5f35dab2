import { execFile } from "node:child_process"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"
import { isSoak } from "../scale.js"

const script = fileURLToPath(new URL("../../scripts/planted-bugs.mjs", import.meta.url))

/** One bug of durable actors and one of the server. Without names, the script plants all that have a saved seed. */
const bugs = isSoak ? [] : ["former-owner-commits", "condition-is-ignored"]

it("the swarm finds each planted bug that has a saved seed", { timeout: 900_000 }, async () => {
  const output = await new Promise<string>((resolve) =>
    execFile(process.execPath, [script, "--gate", ...bugs], (_, stdout, stderr) => resolve(stdout + stderr))
  )
  expect(output).toMatch(/^found ([1-9]\d*) of \1,/m)
})
