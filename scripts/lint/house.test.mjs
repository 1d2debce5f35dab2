// Shows that the linter refuses each way in which a feature of durable actors could ask where it runs.
import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { root } from "../package/manifest.mjs"

const refused = [
  "env.isCheck",
  "env.controls === undefined",
  "env.controls ? 1 : 2",
  "!env.controls",
  "env.controls && 1",
  "env.mode === env.production",
  "env.isTestClock(env.clock)",
  "\"isManual\" in env.clock",
  "\"hosting\" in env.node"
]
const allowed = ["env.controls?.holdStep() === true", "env.mode.patience(1)"]

const folder = mkdtempSync(join(tmpdir(), "synod-lint-"))
const file = join(folder, "feature.mjs")
const config = { jsPlugins: [join(root, "scripts/lint/house.mjs")], rules: { "house/no-asking-for-mode": "deny" } }
writeFileSync(join(folder, ".oxlintrc.json"), JSON.stringify(config))
writeFileSync(file, [...refused, ...allowed].map((text, i) => `export const f${i} = (env) => ${text}\n`).join(""))
const { stdout } = spawnSync(join(root, "node_modules/.bin/oxlint"), ["--format", "unix", file], { cwd: folder })
rmSync(folder, { recursive: true })

const lines = [...String(stdout).matchAll(/:(\d+):\d+: .*no-asking-for-mode/g)].map(([, line]) => Number(line))
assert.deepEqual(lines.toSorted((a, b) => a - b), refused.map((_, i) => i + 1))
