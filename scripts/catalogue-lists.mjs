// The lists of planted bugs and of theorems, as Markdown for the site. They show what the catalogue declares, and run
// no search: the tests in test/lab/catalogue find each bug and check each verdict.
import { build } from "esbuild"
import { fileURLToPath } from "node:url"

/** Returns the text to append to each page, by its path below docs. */
export const catalogueLists = async () => {
  const { entries, labelOf, rows } = await loadCatalogue()
  return {
    "internals/swarm.md": entries.flatMap(bugsOf).join("\n\n"),
    "testing/model-checking.md": rows.flatMap((row) => [`### ${labelOf(row)}`, ...statementOf(row)]).join("\n\n")
  }
}

/** Loads the source, so that the site needs no build. The catalogue imports no package. */
const loadCatalogue = async () => {
  const contents = `
    export { entries } from "./Catalog.js"
    export { rows } from "./theory/index.js"
    export { labelOf } from "./theory/Witness.js"`
  const resolveDir = fileURLToPath(new URL("../src/lab/catalogue", import.meta.url))
  const { outputFiles } = await build({ stdin: { contents, resolveDir }, bundle: true, format: "esm", write: false })
  return import(`data:text/javascript,${encodeURIComponent(`${outputFiles[0].text}//# sourceURL=catalogue.js`)}`)
}

const bugsOf = (entry) => {
  const rows = Object.entries(entry.mutants).map(([name, bug]) => [`\`${name}\``, escaped(bug), boundsOf(entry, name)])
  return rows.length === 0 ? [] : [`### ${entry.name}`, table(["bug", "what is broken", "bounds"], rows)]
}

/** Returns the options with which a model shows a bug, where they differ from its defaults. */
const boundsOf = ({ bounds, parameters }, mutant) =>
  Object.entries(bounds?.[mutant] ?? {}).filter(([name, value]) => parameters[name]?.default !== value)
    .map(([name, value]) => `\`--${name} ${value}\``).toSorted().join(" ")

const statementOf = ({ number, statement, witnesses }) => [
  `**${escaped(statement)}.** Run \`synod theory ${number.includes(" ") ? `"${number}"` : number}\`.`,
  table(
    ["claim", "without", "verdict"],
    witnesses.map(({ claim, predicted, without = "" }) => [escaped(claim), escaped(without), `\`${predicted}\``])
  )
]

const table = (head, rows) => [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n")

const escaped = (text) => text.replaceAll(/[*_[\]|<]/g, "\\$&")
