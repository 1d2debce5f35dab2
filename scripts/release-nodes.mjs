// Packs `ActorNode` of a released version: stores that it has written, and its code for the test of a rolling upgrade.
// usage: node scripts/release-nodes.mjs COMMIT    the source of this checkout must be that of COMMIT. It needs PostgreSQL.
// It writes formats.json.br and durable.mjs.br, which contains no dependency, to test/released/COMMIT.
import { buildSync } from "esbuild"
import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { brotliCompressSync } from "node:zlib"
import { linked } from "./effect4/verify/applications.mjs"
import { node } from "./effect4/verify/processes.mjs"
import { root } from "./package/manifest.mjs"
import { fixtures } from "./released/fixtures.mjs"
import { distOf } from "./released/names.mjs"
import { bundle } from "./released/openData.mjs"

const commit = process.argv[2]
const isUnchanged = () =>
  spawnSync("git", ["diff", "--quiet", commit, "src", "package.json"], { cwd: root }).status === 0
if (!/^[0-9a-f]{7,40}$/.test(commit ?? "") || !isUnchanged()) {
  console.error("usage: node scripts/release-nodes.mjs COMMIT, where src and package.json are those of COMMIT")
  process.exit(2)
}

const temporary = mkdtempSync(join(tmpdir(), "synod-nodes-"))
process.on("exit", () => rmSync(temporary, { recursive: true, force: true }))
const application = linked(join(temporary, "application"))

const pack = (name, bytes) => {
  const packed = brotliCompressSync(bytes)
  mkdirSync(join(fixtures, commit), { recursive: true })
  writeFileSync(join(fixtures, commit, name), packed)
  console.log(`${name}: ${packed.length} bytes`)
}

await bundle(application, "writer.mjs", ["writeNodes"])
await node(["writer.mjs"], application, 300_000)
const data = join(application, "data")
const files = readdirSync(data, { recursive: true }).filter((name) => statSync(join(data, name)).isFile()).sort()
const contents = files.map((name) => {
  // a segment of a journal ends with megabytes of zeros
  const bytes = readFileSync(join(data, name))
  const start = bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1)
  return [name, { start: start.toString("base64"), length: bytes.length }]
})
pack("formats.json.br", JSON.stringify(Object.fromEntries(contents)))

const { outputFiles: [code] } = buildSync({
  stdin: {
    contents: `export { Actor, ActorNode, DurableActor, DurableActors } from "./durable.js"`,
    resolveDir: join(distOf(application), "modules")
  },
  bundle: true,
  write: false,
  minify: true,
  platform: "node",
  target: "node20",
  format: "esm",
  packages: "external",
  // the API for operators and the inspector are most of the size, and a node without `http` does not load them
  external: ["*/admin/serve.js"],
  logLevel: "error"
})
pack("durable.mjs.br", code.contents)
