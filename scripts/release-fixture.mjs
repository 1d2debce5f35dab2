// Packs the journals of each consensus algorithm, as a released version writes them for test/released/contents.ts.
// usage: node scripts/release-fixture.mjs COMMIT
// It writes test/released/COMMIT/data.json.br, with the dependencies of this checkout.
import { build } from "esbuild"
import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { root, sourceOf } from "./package/manifest.mjs"
import { fixtures, pack } from "./released/fixtures.mjs"

const commit = process.argv[2]
if (!/^[0-9a-f]{7,40}$/.test(commit ?? "")) {
  console.error("usage: node scripts/release-fixture.mjs COMMIT")
  process.exit(2)
}

const source = join(root, "build", "released", commit)
rmSync(source, { recursive: true, force: true })
mkdirSync(source, { recursive: true })
const input = execFileSync("git", ["archive", commit, "src"], { cwd: root, maxBuffer: Infinity })
execFileSync("tar", ["-x", "-C", source], { input })
cpSync(join(fixtures, "contents.ts"), join(source, "contents.ts"))

const writer = join(source, "write.mjs")
await build({
  stdin: {
    contents: `
      import * as Effect from "effect/Effect"
      import { write } from "./contents.js"
      await Effect.runPromise(write(process.argv[2]))`,
    resolveDir: source
  },
  outfile: writer,
  plugins: [{
    name: "synod",
    setup: ({ onResolve }) =>
      onResolve({ filter: /^synod\// }, ({ path }) => ({
        path: join(source, "src", `${sourceOf(path.slice("synod/".length))}.ts`)
      }))
  }],
  bundle: true,
  platform: "node",
  format: "esm",
  packages: "external",
  logLevel: "error"
})

const data = join(source, "data")
execFileSync(process.execPath, [writer, data], { stdio: "inherit" })
const files = readdirSync(data, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
const contents = files.map(({ name, parentPath }) => {
  const path = join(parentPath, name)
  return [path.slice(data.length + 1), readFileSync(path).toString("base64")]
})
pack(commit, "data.json.br", JSON.stringify(Object.fromEntries(contents.sort())))
