// Compiles all code that users read: the `ts` blocks of the pages, the examples in docstrings, and examples/. It compiles
// them as they stand on Effect 4, and their translation on Effect 3. An example in a docstring must have its imports.
// The pages and examples/ must also compile with plain `strict`, under which the compiler infers other types.
// If a page has `console` blocks, this script carries them out, as transcripts.mjs describes.
// A `ts` block that begins with `// examples/PATH` must equal that file.
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ensureBuilt } from "./build.mjs"
import { linkPackages, prepareTypes } from "./effect4/editor.mjs"
import { home, staged } from "./effect4/stage.mjs"
import { docstringsForEffect3, filesIn, needsEffect3, pages, translated } from "./package/effect3.mjs"
import { root } from "./package/manifest.mjs"
import {
  blocksOf,
  compilerFor,
  compilerOf,
  docstringSamples,
  manualFor,
  samplesOf,
  writeManual,
  writeSamples
} from "./samples.mjs"
import { differencesOf } from "./transcripts.mjs"

const read = (file) => fs.readFileSync(join(root, file), "utf8")
const typeScriptIn = (folder) => filesIn(folder).filter((file) => file.endsWith(".ts"))
const failures = []

/** In the checkout, a project on Effect 4 would also find the packages of Effect 3. */
const temporary = fs.mkdtempSync(join(tmpdir(), "synod-docs-"))
process.on("exit", () => fs.rmSync(temporary, { recursive: true, force: true }))

const compareWithExamples = (page) => {
  for (const { code, file } of blocksOf(root, page)) {
    if (file?.startsWith("examples/") && code !== `// ${file}\n${read(file)}`) {
      failures.push(`${page} does not show the present text of ${file}`)
    }
  }
}

const follow = (page) => {
  const blocks = blocksOf(join(root, translated), page)
  if (!blocks.some(({ kind }) => kind === "console")) return
  const folder = join(root, "build", "docs")
  fs.rmSync(folder, { recursive: true, force: true })
  fs.mkdirSync(folder, { recursive: true })
  const synod = join(root, "scripts", "synod.mjs")
  for (const difference of differencesOf(blocks, { folder, synod })) failures.push(`${page}: ${difference}`)

  if (!read(page).includes("examples/models")) return
  for (const file of new Set(blocks.flatMap((block) => block.file ?? []))) {
    if (read(`${translated}/examples/models/${file}`) !== read(`build/docs/${file}`)) {
      failures.push(`examples/models/${file} is not the last form of the file on ${page}`)
    }
  }
}

/** Returns the examples in the source, and those that differ from them in the declarations that users get. */
const docstringsOf = (sources, declarations, translate = (text) => text) => {
  const all = [
    ...typeScriptIn(declarations).flatMap((file) => docstringSamples(file, read(file))),
    ...sources.flatMap((file) => docstringSamples(file, translate(read(file))))
  ]
  const samples = [...new Map(all.map((sample) => [sample.code, sample])).values()]
  for (const { code, name } of samples) if (!code.startsWith("import ")) failures.push(`${name} has no imports`)
  return samples
}

const compile = (compiler, description) => {
  const { status } = spawnSync(process.execPath, compiler, { cwd: temporary, stdio: "inherit" })
  if (status !== 0) failures.push(`the examples do not compile ${description}`)
}

const check = ({ docstrings, otherSamples = [], synod, tools, version }) => {
  const project = join(temporary, `effect${version}`)
  linkPackages(project, tools, synod)
  fs.writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module" }))
  const plain = [...writeManual(project, manualFor(version)), ...writeSamples(project, otherSamples)]
  const strictest = [...plain, ...writeSamples(project, docstrings)]
  for (const [name, files] of Object.entries({ plain, strictest })) {
    compile(compilerFor(project, name, files), `on Effect ${version}, with the ${name} options`)
  }
  console.log(`Effect ${version}: ${plain.length} blocks and files, ${docstrings.length} docstrings`)
}

if (!ensureBuilt()) throw new Error("the build failed, see above")
await prepareTypes()

for (const page of pages()) {
  compareWithExamples(page)
  follow(page)
}

check({
  version: 4,
  tools: home,
  synod: staged,
  otherSamples: samplesOf(root, ["benchmarks/README.md"]),
  docstrings: docstringsOf(typeScriptIn("src"), "effect4/build/dist").filter(({ code }) => !needsEffect3(code))
})
check({
  version: 3,
  tools: root,
  synod: root,
  docstrings: docstringsOf(typeScriptIn("src").filter((file) => !file.includes(".e4.")), "dist", docstringsForEffect3)
})
compile(compilerOf(join(root, "examples")), "in an editor, with examples/tsconfig.json")

for (const failure of failures) console.error(failure)
process.exitCode = failures.length > 0 ? 1 : 0
