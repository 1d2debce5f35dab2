// The modules that users can import. docs/reference/modules.md lists them. As a program, this file checks that the page
// and the exports of package.json agree.
// usage: node scripts/modules.mjs
import { readFileSync } from "node:fs"
import { posix } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { manifest, publicModules, root } from "./package/manifest.mjs"

const read = (file) => readFileSync(`${root}${file}`, "utf8")

/** Returns the supported modules in the order of the page. `path` is what follows `synod/` in an import. */
export const supportedModules = (page = read("docs/reference/modules.md")) =>
  page.split(/^## /m).find((section) => section.startsWith("Supported modules")).split(/^### /m).slice(1)
    .flatMap((section) => {
      const [group, ...lines] = section.split("\n")
      return lines.filter((line) => line.startsWith("|")).slice(2).map((row) => {
        const [name, from, path] = row.split("|").slice(1).map((cell) => cell.replaceAll("`", "").trim())
        return { group, name, from: from || undefined, path: path.replace(/^synod\//, "") }
      })
    })

/** Returns the source of the module that an entry point exports under a name. */
const exportedAs = (textOf, from, name) => {
  const entry = from === "synod" ? "index" : from.replace(/^synod\//, "")
  const [, target] = new RegExp(`^export \\* as ${name} from "\\./(.+)\\.js"`, "m").exec(textOf(entry)) ?? []
  // a file `onDemand` stands for the public module that it loads
  return target && posix.normalize(target.replace("internal/onDemand", name))
}

/** Returns what is wrong with the public interface, as sentences. `textOf` returns the text of a source. */
export const problems = ({ exports, page, textOf }) => {
  const patterns = Object.keys(exports).filter((key) => key.includes("*") && exports[key].default !== undefined)
  if (patterns.length > 0) return patterns.map((key) => `${key} is a wildcard. List each path in package.json.`)

  const sources = new Map(publicModules(exports).map(({ path, source }) => [path, source]))
  const shown = ["index", ...Array.from(page.matchAll(/`synod\/([\w/-]+)`/g), ([, path]) => path)]
  const unlisted = [...sources.keys()].filter((path) => !shown.includes(path))
  const closed = shown.filter((path) => !sources.has(path))
  const misplaced = supportedModules(page).filter(({ from, name, path }) =>
    from !== undefined && exportedAs(textOf, from, name) !== sources.get(path)
  )
  return [
    ...unlisted.map((path) => `Users can import synod/${path}, and the page does not list it.`),
    ...closed.map((path) => `The page lists synod/${path}, which users cannot import.`),
    ...misplaced.map(({ from, name, path }) =>
      `The page says that ${from} exports synod/${path} as ${name}, but it does not.`
    )
  ]
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const page = "docs/reference/modules.md"
  const found = problems({ exports: manifest.exports, page: read(page), textOf: (source) => read(`src/${source}.ts`) })
  for (const problem of found) console.error(problem)
  console.log(`${page}: ${publicModules().length} paths, ${found.length} problems`)
  process.exitCode = found.length > 0 ? 1 : 0
}
