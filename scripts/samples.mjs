// Finds the samples of code in pages and in docstrings, and writes them as the files of a project.
// A sample has a `name` that tells where it stands, and its `code`.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { docstringExample, withoutMargin } from "./package/effect3.mjs"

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

export const docstringSamples = (file, text) =>
  Array.from(
    text.matchAll(docstringExample),
    ({ 2: lines, index }) => ({ name: nameOf(file, text, index), code: withoutMargin(lines) })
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
