// Finds phrases that are hard to read, in pages, and in the comments and messages of code and tests.
// usage: node scripts/wording.mjs [--write]
// scripts/wording.json has the number of findings that each file may still have. --write lowers these numbers to the
// present ones.
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { fileURLToPath } from "node:url"

/**
 * Each rule finds only clear cases: "beside the file", "so many that" and "says who leads" are good English. A space in
 * a pattern also matches the end of a line.
 */
const rules = [
  ["is none", "(?<!there )is none\\b(?! of\\b)", "say what is missing or invalid"],
  ["there is none", "there is none\\b", "name what is missing"],
  ["unless told", "unless told\\b(?! otherwise)", "write: Defaults to"],
  ["so many", "so many\\b(?!(?: \\w+){1,2} that\\b)", "name the number"],
  [
    "beside",
    "(?:(?<=[.;:*/] )beside|(?:any|every|no|some)thing beside|bounds beside|does beside)\\b",
    "write: besides, or in addition to"
  ],
  ["who", "(?:by|does|for|from|than|to) who\\b", "put a noun before it: the node that"],
  ["letter", "(?<!dead(?: |-))(?<!processing )letters?\\b(?!-| of\\b| to lower)", "write: message"],
  ["door", "doors?\\b", "write: endpoint"],
  ["release", "the (?:first|previous) release\\b(?! frees)", "name the version"],
  ["notes", "of the notes\\b", "cite a source that readers have, or state the fact"],
  ["for ever", "for ever\\b", "write: forever"],
  ["life", "(?:(?<!signs? of )life(?!-)|(?:its|two|across|all its) lives)\\b", "write: lifetime, or incarnation"]
].map(([name, pattern, advice]) => ({
  name,
  pattern: new RegExp(`(?<!\\w)${pattern.replaceAll(" ", "[\\s*/]+")}`, "gi"),
  advice
}))

/** Keeps only the line ends. One space replaces each line, because the rules are slow on long runs of spaces. */
const blank = (text) => text.replaceAll(/[^\n]+/g, " ")

/** Matches a comment, a string or a template. An escape outside of them belongs to a regular expression. */
const tokens = /\/\*[\s\S]*?\*\/|\/\/[^\n]*|\\.|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`/g

/**
 * Returns a program in which everything but comments and messages is blank. Code inside a comment is blank too. Strings
 * without a space are names.
 */
const proseOf = (program) => {
  let prose = ""
  let end = 0
  for (const { 0: token, index } of program.matchAll(tokens)) {
    const text = token.startsWith("/")
      ? token.replaceAll(/```[^]*?```|`[^`\n]+`/g, blank)
      : token.startsWith("\\") || !token.includes(" ")
      ? blank(token)
      : token.replaceAll(/\$\{[^}]*\}/g, blank)
    prose += blank(program.slice(end, index)) + text
    end = index + token.length
  }
  return prose
}

const pageOf = (page) => page.replaceAll(/^```.*?^```|`[^`\n]+`/gms, blank)

/** Returns the findings in a file: the name of the rule, its advice, and the line number. */
export const findings = (file, source) => {
  const prose = file.endsWith(".md") ? pageOf(source) : proseOf(source)
  return rules.flatMap(({ advice, name, pattern }) =>
    [...prose.matchAll(pattern)].map(({ index }) => ({ name, advice, line: prose.slice(0, index).split("\n").length }))
  ).toSorted((a, b) => a.line - b.line)
}

const main = () => {
  const root = fileURLToPath(new URL("..", import.meta.url))
  const below = (folder, end) =>
    readdirSync(`${root}${folder}`, { recursive: true }).filter((file) => file.endsWith(end)).map((file) =>
      `${folder}/${file}`
    )
  const files = [
    "README.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "SECURITY.md",
    ...["benchmarks", "docs"].flatMap((folder) => below(folder, ".md")),
    ...["benchmarks", "examples", "src", "test"].flatMap((folder) => below(folder, ".ts")),
    ...below("src", ".tsx")
  ].filter((file) => !/^test.released.\w+.programs|node_modules/.test(file)).toSorted()
  const list = `${root}scripts/wording.json`
  const allowed = JSON.parse(readFileSync(list, "utf8"))
  const left = {}
  for (const file of files) {
    const found = findings(file, readFileSync(`${root}${file}`, "utf8"))
    const most = allowed[file] ?? 0
    if (found.length > 0) left[file] = Math.min(found.length, most)
    if (found.length <= most) continue
    for (const { advice, line, name } of found) console.error(`${file}:${line}: "${name}": ${advice}`)
    process.exitCode = 1
  }
  const sum = (numbers) => Object.values(numbers).reduce((total, number) => total + number, 0)
  console.log(`${files.length} files, ${sum(left)} known findings`)
  if (process.argv.includes("--write")) writeFileSync(list, `${JSON.stringify(left, undefined, 2)}\n`)
  else if (sum(left) < sum(allowed)) {
    console.log("fewer than scripts/wording.json allows: run node scripts/wording.mjs --write")
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) main()
