import { execFile } from "node:child_process"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"

const script = fileURLToPath(new URL("../../scripts/planted-bugs.mjs", import.meta.url))

it("the swarm finds each planted bug that has a saved seed", { timeout: 900_000 }, async () => {
  const output = await new Promise<string>((resolve) =>
    execFile(process.execPath, [script, "--gate"], (_, stdout, stderr) => resolve(stdout + stderr))
  )
  expect(output).toMatch(/^found ([1-9]\d*) of \1,/m)
})
