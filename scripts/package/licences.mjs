import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

/** Returns the licences of the packages in a bundle, which must be distributed with their code. Equal texts appear once. */
export const licences = (root, files) => {
  const homes = files.map((file) => /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(file)?.[1])
  const packages = new Map()
  for (const home of [...new Set(homes.filter((one) => one !== undefined))].toSorted()) {
    const { author, license, name, version } = JSON.parse(readFileSync(join(root, home, "package.json"), "utf8"))
    const file = readdirSync(join(root, home)).find((entry) => /^licen[cs]e/i.test(entry))
    const text = file === undefined
      ? `${license}${author === undefined ? "" : `, by ${author.name ?? author}`}\n`
      : readFileSync(join(root, home, file), "utf8")
    packages.set(text, `${packages.get(text) ?? ""}${name} ${version}\n`)
  }
  return [...packages].map(([text, names]) => `${names}\n${text}`).join(`\n${"-".repeat(80)}\n`)
}
