import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

/** Returns the licences of the packages in a bundle, which must be distributed with their code. */
export const licences = (root, files) => {
  const homes = files.map((file) => /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(file)?.[1])
  return [...new Set(homes.filter((home) => home !== undefined))].toSorted().map((home) => {
    const { author, license, name, version } = JSON.parse(readFileSync(join(root, home, "package.json"), "utf8"))
    const file = readdirSync(join(root, home)).find((entry) => /^licen[cs]e/i.test(entry))
    const text = file === undefined
      ? `${license}${author === undefined ? "" : `, by ${author.name ?? author}`}\n`
      : readFileSync(join(root, home, file), "utf8")
    return `${name} ${version}\n\n${text}`
  }).join(`\n${"-".repeat(80)}\n`)
}
