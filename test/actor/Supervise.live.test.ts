import { spawnSync } from "node:child_process"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"

const fixture = fileURLToPath(new URL("supervised.fixture.mjs", import.meta.url))

it.each(["main", "layer", "merged layer"])("law 75: a process ends with its root group, from a %s", (place) => {
  const { status, stderr, stdout } = spawnSync(process.execPath, [fixture, place], {
    encoding: "utf8",
    timeout: 60_000
  })
  expect(status).toBe(1)
  expect(stdout + stderr).toContain("/app has failed: /app/storage has failed: the disk is gone")
})
