// Packs the edition for Effect 4, compiles the benchmarks for it, and prints their folder.
// `synod bench --effect4` and `synod bench editions` run this script.
import { buildSync } from "esbuild"
import { execFileSync } from "node:child_process"
import { rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { root } from "../package/manifest.mjs"
import { edition } from "./manifest.mjs"
import { staged } from "./stage.mjs"

execFileSync(process.execPath, [join(root, "scripts", "effect4.mjs"), "pack"])

// A package named synod, so that the benchmarks import the built one. Their own calls of Effect use the adapters.
const out = join(staged, "build", "bench")
rmSync(out, { recursive: true, force: true })
buildSync({
  absWorkingDir: staged,
  entryPoints: ["benchmarks/**/*.ts", "src/**/*.ts", "test/edition/effect/**/*.ts"],
  outbase: ".",
  outdir: out,
  target: "node22",
  tsconfig: "config/tsconfig.base.json",
  logLevel: "error"
})
symlinkSync(join(staged, "dist"), join(out, "dist"), "dir")
writeFileSync(join(out, "package.json"), JSON.stringify({ ...edition, name: "synod" }))
console.log(join(out, "benchmarks"))
