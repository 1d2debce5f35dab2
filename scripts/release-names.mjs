// Adds the modules, names and options of this checkout to the lists in test/released. It removes nothing.
// usage: node scripts/release-names.mjs [COMMAND...]    name the commands that are new, such as "actors status"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { linked } from "./effect4/verify/applications.mjs"
import { importableIn } from "./modules.mjs"
import { namesIn } from "./package/manifest.mjs"
import { fixtures, listed } from "./released/fixtures.mjs"
import { distOf, namesOf, optionsOf } from "./released/names.mjs"

const temporary = mkdtempSync(join(tmpdir(), "synod-names-"))
process.on("exit", () => rmSync(temporary, { recursive: true, force: true }))
const application = linked(join(temporary, "application"))

const extend = async (file, newKeys, read) => {
  const released = new Map(listed(file))
  const keys = [...new Set([...released.keys(), ...newKeys])].sort()
  const found = await read(application, keys)
  const lineOf = (key) => [`${key}:`, ...[...new Set([...released.get(key) ?? [], ...found.get(key)])].sort()].join(" ")
  writeFileSync(join(fixtures, file), `${keys.map(lineOf).join("\n")}\n`)
  console.log(`${file}: ${keys.length} lines, of which ${keys.length - released.size} are new`)
}

await extend("modules.txt", importableIn(namesIn(distOf(application), ".js")), namesOf)
await extend("commands.txt", process.argv.slice(2), optionsOf)
