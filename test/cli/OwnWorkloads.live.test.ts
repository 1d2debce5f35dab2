/** `synod simulate` with a ready workload in a file of the user. */
import { afterAll, expect, it } from "@effect/vitest"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { buildFirst, synod } from "./support.js"

buildFirst()

const folder = mkdtempSync(join(tmpdir(), "synod-workloads-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const simulate = (protocol: string, options: string, seeds: string) => {
  const path = join(folder, "store.ts")
  const protocols = fileURLToPath(new URL("../lab/workloads/protocols.ts", import.meta.url))
  writeFileSync(
    path,
    `import { Workload } from "synod/lab"
import { lease } from ${JSON.stringify(protocols)}
export default Workload.register({ protocol: ${protocol}, nodes: 2, faults: {}, meaning: (reply) => reply, ${options} })`
  )
  return synod(["simulate", path, "--seeds", seeds, "--tapes", folder])
}

it("fails if only a random run finds the bug, and prints a line that repeats that run", async () => {
  const { status, stderr, stdout } = await simulate("lease(120)", "clockDrift: 0.3", "1..3")
  expect([status, stdout]).toEqual([1, expect.stringMatching(/3 seeds .* passed[^]*linearizable: violated/)])
  const again = await synod(/again: synod (.*)/.exec(stderr)![1]!.split(" "))
  expect(again.stdout).toContain(stdout.slice(stdout.indexOf("0. start")))
})

it("waits for a lease that is longer than the usual time without faults", async () => {
  const { status, stdout } = await simulate("lease(9_000)", "clockDrift: 0.1", "1..5")
  expect([status, stdout]).toEqual([0, expect.stringContaining("None has failed")])
})
