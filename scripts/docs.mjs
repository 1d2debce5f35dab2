// Compiles all code that users read: the `ts` blocks of the pages, the examples in docstrings, and examples/.
// An example in a docstring must have its imports.
// The pages and examples/ must also compile with plain `strict`, under which the compiler infers other types.
// If a page has `console` blocks, this script carries them out, as transcripts.mjs describes.
// A `ts` block that begins with `// examples/PATH` must equal that file.
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"
import { root } from "./package/manifest.mjs"
import {
  blocksOf,
  compilerFor,
  docstringSamples,
  filesOf,
  pagesOf,
  samplesOf,
  writeManual,
  writeSamples
} from "./samples.mjs"
import { distOf, linked, temporaryFolder } from "./support/applications.mjs"
import { differencesOf } from "./transcripts.mjs"

const read = (file) => fs.readFileSync(join(root, file), "utf8")
const failures = []

const project = linked(temporaryFolder("docs"))

const compareWithExamples = (page) => {
  for (const { code, file } of blocksOf(root, page)) {
    if (file?.startsWith("examples/") && code !== `// ${file}\n${read(file)}`) {
      failures.push(`${page} does not show the present text of ${file}`)
    }
  }
}

const follow = (page) => {
  const blocks = blocksOf(root, page)
  if (!blocks.some(({ kind }) => kind === "console")) return
  const folder = join(project, "transcripts")
  fs.rmSync(folder, { recursive: true, force: true })
  fs.mkdirSync(folder, { recursive: true })
  const synod = join(distOf(project), "cli", "main.js")
  for (const difference of differencesOf(blocks, { folder, synod })) failures.push(`${page}: ${difference}`)

  if (!read(page).includes("examples/models")) return
  for (const file of new Set(blocks.flatMap((block) => block.file ?? []))) {
    if (read(`examples/models/${file}`) !== fs.readFileSync(join(folder, file), "utf8")) {
      failures.push(`examples/models/${file} is not the last form of the file on ${page}`)
    }
  }
}

const docstrings = () => {
  const all = filesOf(root, "src").filter((file) => file.endsWith(".ts"))
    .flatMap((file) => docstringSamples(file, read(file)))
  const samples = [...new Map(all.map((sample) => [sample.code, sample])).values()]
  for (const { code, name } of samples) if (!code.startsWith("import ")) failures.push(`${name} has no imports`)
  return samples
}

for (const page of pagesOf(root)) {
  compareWithExamples(page)
  follow(page)
}

const plain = [...writeManual(project, root), ...writeSamples(project, samplesOf(root, ["benchmarks/README.md"]))]
const strictest = [...plain, ...writeSamples(project, docstrings())]
for (const [name, files] of Object.entries({ plain, strictest })) {
  const { status } = spawnSync(process.execPath, compilerFor(project, name, files), { cwd: project, stdio: "inherit" })
  if (status !== 0) failures.push(`the examples do not compile with the ${name} options`)
}
console.log(`${plain.length} blocks and files, ${strictest.length - plain.length} docstrings`)

for (const failure of failures) console.error(failure)
process.exitCode = failures.length > 0 ? 1 : 0
