// Builds the edition for Effect 4 without its types, compiles the benchmarks for it, and prints their folder.
// `synod bench --effect4` and `synod bench editions` run this script.
import { buildSync } from "esbuild"
import { rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { ensureCode } from "./library.mjs"
import { edition } from "./manifest.mjs"
import { install, stage, staged, writeManifest } from "./stage.mjs"

install()
stage()
writeManifest(edition)

const dist = join(staged, "dist")

await ensureCode()

// A package named synod, so that the benchmarks import the built one. Their own calls of Effect use the adapters.
const out = join(staged, "build", "bench")
rmSync(out, { recursive: true, force: true })
buildSync({
  absWorkingDir: staged,
  entryPoints: ["benchmarks/**/*.ts", "src/**/*.ts", "test/edition/effect/**/*.ts"],
  outbase: ".",
  outdir: out,
  target: "node26",
  tsconfig: "config/tsconfig.base.json",
  logLevel: "error"
})
symlinkSync(dist, join(out, "dist"), "dir")
writeFileSync(join(out, "package.json"), JSON.stringify({ ...edition, name: "synod" }))
console.log(join(out, "benchmarks"))
