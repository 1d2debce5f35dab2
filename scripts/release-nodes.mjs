// Packs `ClusterNode` and `ActorNode` of a released version: stores that they have written, and their code for the tests of
// an upgrade.
// usage: node scripts/release-nodes.mjs COMMIT    the source of this checkout must be that of COMMIT. It needs PostgreSQL.
// It writes formats.json.br and nodes.mjs.br to test/released/COMMIT. Delete nodes.mjs.br of the release before.
import { buildSync } from "esbuild"
import { spawnSync } from "node:child_process"
import { readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { root } from "./package/manifest.mjs"
import { fixtures, pack } from "./released/fixtures.mjs"
import { bundle } from "./released/openData.mjs"
import { linked, temporaryFolder } from "./support/applications.mjs"
import { node } from "./support/processes.mjs"

const commit = process.argv[2]
const isUnchanged = () =>
  spawnSync("git", ["diff", "--quiet", commit, "src", "package.json"], { cwd: root }).status === 0
if (!/^[0-9a-f]{7,40}$/.test(commit ?? "") || !isUnchanged()) {
  console.error("usage: node scripts/release-nodes.mjs COMMIT, where src and package.json are those of COMMIT")
  process.exit(2)
}

const application = linked(temporaryFolder("nodes"))

const zeros = Buffer.alloc(4_096)

/** A segment of a journal ends with megabytes of zeros. */
const withoutZeros = (bytes) => {
  let end = bytes.length
  while (end >= zeros.length && zeros.equals(bytes.subarray(end - zeros.length, end))) end -= zeros.length
  while (bytes[end - 1] === 0) end--
  return bytes.subarray(0, end)
}

await bundle(application, "writer.mjs", ["writeNodes"])
await node(["writer.mjs"], application, 600_000)
const data = join(application, "data")
const files = readdirSync(data, { recursive: true }).filter((name) => statSync(join(data, name)).isFile()).sort()
const contents = files.map((name) => {
  const bytes = readFileSync(join(data, name))
  const start = withoutZeros(bytes)
  return [name, { start: start.toString("base64"), length: bytes.length }]
})
pack(commit, "formats.json.br", JSON.stringify(Object.fromEntries(contents)))

// The next release may need other versions of Effect and of the drivers, so only the native packages stay outside.
const { outputFiles: [code] } = buildSync({
  stdin: { contents: readFileSync(join(fixtures, "node.fixture.mjs")), resolveDir: application },
  bundle: true,
  write: false,
  minify: true,
  platform: "node",
  target: "node26",
  format: "esm",
  banner: { js: `const require = process.getBuiltinModule("module").createRequire(import.meta.url);` },
  // the API for operators and the inspector are most of the size, and a node without `http` does not load them
  external: ["*/admin/serve.js", "pg-native"],
  logLevel: "error"
})
pack(commit, "nodes.mjs.br", code.contents)
