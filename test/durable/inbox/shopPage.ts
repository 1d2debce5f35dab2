/** The code of the page "Add Synod to your application", as it is printed. */
import assert from "node:assert/strict"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { programOf } from "../../program.js"
import { repository } from "../../repository.js"

const page = readFileSync(join(repository, "docs/guide/your-application.md"), "utf8")

export const blockOf = (start) => page.slice(page.indexOf(start)).split("\n```")[0]

/** Makes the changes that the section "Start a workflow" describes. */
const withWorkflow = (shop) =>
  [
    [/import \{ Ship, ship \} .*/, `import { node, start } from "./fulfil.js"`],
    [/SqlInbox\.addTask\(.*\)/, "start(id)"],
    [/ActorNode\.layer\(\[.*\]\)/, "node"]
  ].reduce((code, [part, replacement]) => {
    assert.match(code, part)
    return code.replace(part, replacement)
  }, shop)

/** Returns the URL of the module `shop.ts`. Test files that run at the same time need different names. */
export const compilePage = async (name, work = "task") => {
  const folder = fileURLToPath(new URL(`../../../build/${name}/`, import.meta.url))
  mkdirSync(folder, { recursive: true })
  for (const file of ["shop.ts", "ship.ts", "fulfil.ts"]) {
    const printed = blockOf(`// ${file}\n`)
    const code = file === "shop.ts" && work === "workflow" ? withWorkflow(printed) : printed
    writeFileSync(join(folder, file), code)
  }
  return pathToFileURL(await programOf(pathToFileURL(join(folder, "shop.ts")))).href
}
