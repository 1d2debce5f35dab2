// Refuses `npm publish` as long as package.json lacks the addresses of the project.
import { readFileSync } from "node:fs"
import process from "node:process"

const manifest = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"))
const unset = ["homepage", "repository"].filter((name) => manifest[name] === undefined)
if (unset.length > 0) {
  console.error(
    `package.json: set ${unset.join(" and ")} to the project's address before you publish it`
  )
  process.exitCode = 1
}
