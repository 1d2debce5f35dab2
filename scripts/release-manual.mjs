// Packs the code of the pages and the examples of a release.
// usage: node scripts/release-manual.mjs COMMIT    the pages and examples of this checkout must be those of COMMIT
// It writes test/released/COMMIT/manual.json.br. Then name that commit in scripts/released/manual.mjs.
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { root } from "./package/manifest.mjs"
import { pack } from "./released/fixtures.mjs"
import { examplesOf, pagesOf } from "./samples.mjs"

const commit = process.argv[2]
const isUnchanged = () =>
  spawnSync("git", ["diff", "--quiet", commit, "README.md", "docs", "examples"], { cwd: root }).status === 0
if (!/^[0-9a-f]{7,40}$/.test(commit ?? "") || !isUnchanged()) {
  console.error("usage: node scripts/release-manual.mjs COMMIT, where README.md, docs and examples are those of COMMIT")
  process.exit(2)
}

/** Empties each line outside of the blocks that checks read. The lines keep their numbers, which name the samples. */
const withoutProse = (page) =>
  page.replaceAll(/(^```(?:ts|diff|console|mermaid|sql)\n[^]*?^```)|.+/gm, (_, block = "") => block)

const read = (file) => readFileSync(join(root, file), "utf8")
const files = {}
for (const page of pagesOf(root)) files[page] = withoutProse(read(page))
for (const example of examplesOf(root)) files[example] = read(example)
pack(commit, "manual.json.br", JSON.stringify(files))
