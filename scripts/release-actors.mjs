// Packs the durable actors of a released version, so that simulations can run its hosts beside those of this checkout.
// usage: node scripts/release-actors.mjs COMMIT
// It writes test/durable-actors/COMMIT.cjs.br, which contains no dependency.
import { buildSync } from "esbuild"
import { execFileSync } from "node:child_process"
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { brotliCompressSync } from "node:zlib"

const root = fileURLToPath(new URL("..", import.meta.url))
const commit = process.argv[2]
if (!/^[0-9a-f]{7,40}$/.test(commit ?? "")) {
  console.error("usage: node scripts/release-actors.mjs COMMIT")
  process.exit(2)
}
const source = join(root, "build", "released", commit)
rmSync(source, { recursive: true, force: true })
mkdirSync(source, { recursive: true })
const input = execFileSync("git", ["archive", commit, "src"], { cwd: root, maxBuffer: 1 << 28 })
execFileSync("tar", ["-x", "-C", source], { input })

const { outputFiles: [bundle] } = buildSync({
  stdin: {
    contents: `export { Actor, ActorStore, DurableActor, DurableActors } from "./src/index.js"`,
    resolveDir: source
  },
  bundle: true,
  write: false,
  minify: true,
  platform: "node",
  target: "node20",
  format: "cjs",
  packages: "external",
  logLevel: "error"
})
const packed = brotliCompressSync(bundle.contents)
writeFileSync(join(root, "test", "durable-actors", `${commit}.cjs.br`), packed)
console.log(`${commit}.cjs.br: ${packed.length} bytes`)
