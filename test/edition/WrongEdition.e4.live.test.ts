/** Each built edition beside the other version of Effect. Run `npm run build` and `npm run pack:effect4` first. */
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { expect, it, onTestFinished } from "vitest"

// this file runs in effect4/build
const edition4 = fileURLToPath(new URL("../../", import.meta.url))
const root = join(edition4, "../..")

it.each([
  [3, root, join(root, "effect4"), "but the application has Effect 4", "npm run pack:effect4"],
  [4, edition4, root, "but the application has Effect 3", "npm pack"]
])("the edition for Effect %i names the other one", (_major, edition, other, finding, command) => {
  const application = mkdtempSync(join(tmpdir(), "synod-"))
  onTestFinished(() => rmSync(application, { recursive: true }))
  const modules = join(application, "node_modules")
  mkdirSync(modules)
  for (const name of ["package.json", "dist"]) {
    cpSync(join(edition, name), join(modules, "synod", name), {
      recursive: true,
      filter: (file) => !/dist[\\/](modules|cli)$|\.(ts|map)$/.test(file)
    })
  }
  symlinkSync(join(other, "node_modules", "effect"), join(modules, "effect"))
  symlinkSync(join(root, "node_modules", "crc-32"), join(modules, "crc-32"))
  const entries = ["synod", "synod/actor/Actor", "synod/services/KeyValue", "synod/lab/testing/Nodes"]
  const program = `for (const entry of ${JSON.stringify(entries)}) {
    console.log(entry, await import(entry).then(() => "loads", (error) => error.message.split("\\n")[0]))
  }`
  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { cwd: application })
  const lines = String(stdout).trim().split("\n")
  expect(lines).toHaveLength(entries.length)
  expect(lines.filter((line) => !line.includes(finding) || !line.includes(`\`${command}\``))).toEqual([])
})
