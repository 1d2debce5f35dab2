// Finds the samples of code in pages and in docstrings, and writes them as the files of a project.
// A sample has a `name` that tells where it stands, and its `code`.
// A manual is a folder that has README.md, docs and examples: this checkout, or the unpacked manual of a release.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { root } from "./package/manifest.mjs"

/** Returns the paths of the files in a folder of `top` and below, without installed packages. */
export const filesOf = (top, folder) =>
  readdirSync(join(top, folder), { withFileTypes: true })
    .filter(({ name }) => name !== "node_modules")
    .flatMap((entry) => entry.isDirectory() ? filesOf(top, `${folder}/${entry.name}`) : [`${folder}/${entry.name}`])

export const pagesOf = (manual) => ["README.md", ...filesOf(manual, "docs").filter((file) => file.endsWith(".md"))]

/** These files need a package that only their project installs. test/examples/agent checks their types there. */
const needProvider = ["examples/agent/provider.ts", "examples/agent/server.ts"]

/** Returns the TypeScript files of the examples. */
export const examplesOf = (manual) =>
  filesOf(manual, "examples")
    .filter((file) => file.endsWith(".ts") && !needProvider.includes(file))

const nameOf = (file, text, at) => `${file.replaceAll(/[^a-zA-Z0-9]/g, "_")}_${text.slice(0, at).split("\n").length}`

const isSource = (kind) => kind === "ts" || kind === "diff"

/** Applies a `diff` block to code, which must contain the old lines exactly once. */
const patched = (code, diff) => {
  const lines = diff.trimEnd().split("\n")
  const side = (sign) => lines.filter((line) => line[0] !== sign).map((line) => `${line.slice(1)}\n`).join("")
  const parts = code.split(side("+"))
  if (parts.length !== 2) {
    throw new Error(`expected these lines once in the code, found them ${parts.length - 1} times:\n${diff}`)
  }
  return parts.join(side("-"))
}

/**
 * Returns the blocks `ts`, `diff`, `console` and `mermaid` of a page. The `code` of a `diff` is that of the block before
 * it, with the change. A block has a `file` if its code begins with a comment such as `// app.ts`.
 */
export const blocksOf = (folder, page) => {
  const text = readFileSync(join(folder, page), "utf8")
  let last
  return Array.from(text.matchAll(/^```(ts|diff|console|mermaid)\n(.*?)^```/gms), ({ 1: kind, 2: block, index }) => {
    if (!isSource(kind)) return { kind, code: block }
    last = kind === "diff" ? patched(last, block) : block
    return { kind, name: nameOf(page, text, index), file: /^\/\/ (\S+\.ts)\n/.exec(last)?.[1], code: last }
  })
}

/** Returns the samples of pages, without those that show a file of examples/. */
export const samplesOf = (folder, pages) =>
  pages.flatMap((page) => blocksOf(folder, page))
    .filter(({ file, kind }) => isSource(kind) && !file?.startsWith("examples/"))

/** A block of code in a docstring. Its groups are the margin of its lines, and these lines. */
const docstringExample = /^( *\*) ```ts\n(.*?)^\1 ```/gms

export const docstringSamples = (file, text) =>
  Array.from(
    text.matchAll(docstringExample),
    ({ 2: lines, index }) => ({ name: nameOf(file, text, index), code: lines.replaceAll(/^ *\* ?/gm, "") })
  )

/** Writes each sample as NAME.ts, and returns these names. Others import a sample by its `file`, in its last form. */
export const writeSamples = (project, samples) => {
  const write = (file, code) => {
    mkdirSync(dirname(join(project, file)), { recursive: true })
    writeFileSync(join(project, file), code)
    return file
  }
  for (const { code, file } of samples) if (file !== undefined) write(file, code)
  return samples.map(({ code, name }) => write(`${name}.ts`, code))
}

/** Writes the samples and the examples of a manual into a project, and returns the names of these files. */
export const writeManual = (project, manual) => {
  const examples = examplesOf(manual)
  for (const file of examples) cpSync(join(manual, file), join(project, file))
  return [...writeSamples(project, samplesOf(manual, pagesOf(manual))), ...examples]
}

const strictness = {
  plain: { options: { strict: true, module: "NodeNext", target: "ES2025", skipLibCheck: true } },
  strictest: {
    base: join(root, "config", "tsconfig.base.json"),
    options: {
      lib: ["ES2025", "DOM"],
      noUnusedLocals: false,
      composite: false,
      incremental: false,
      declaration: false,
      declarationMap: false
    }
  }
}

/** Writes a configuration with the `plain` or the `strictest` options, and returns the arguments of Node.js that compile it. */
export const compilerFor = (project, name, files) => {
  const { base, options } = strictness[name]
  const compilerOptions = { ...options, types: ["node"], noEmit: true, allowImportingTsExtensions: true }
  writeFileSync(join(project, `${name}.json`), JSON.stringify({ extends: base, files, compilerOptions }))
  return [join(root, "node_modules", "@typescript", "native", "bin", "tsc"), "-p", join(project, `${name}.json`)]
}
