/** The channel between the generator and the process of a node. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { NodeProcess } from "synod/lab/benchmark/internal/NodeProcess"
import { ended } from "synod/lab/benchmark/internal/reaper"
import { expect, it, onTestFinished, vi } from "vitest"

it("messages of `node --watch` and of the user's code are no answers", async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"))
  const program = join(folder, "node.mjs")
  writeFileSync(program, `import "node:os"; process.send("ready"); process.send([{ _tag: "Crashed", text: "last" }])`)
  vi.stubEnv("WATCH_REPORT_DEPENDENCIES", "1") // as `node --watch` does

  const onReady = vi.fn()
  const { promise, resolve } = Promise.withResolvers<Error>()
  const placement = { variant: "default", node: "a", ports: {}, secret: "", folder }
  const { child } = new NodeProcess(program, placement, { onReady, onCrash: resolve })
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    await ended(child)
    rmSync(folder, { recursive: true })
  })

  expect((await promise).message).toBe("the node a could not start: last")
  expect(onReady).not.toHaveBeenCalled()
})
