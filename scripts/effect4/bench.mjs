// Builds the edition for Effect 4 without its types, compiles the benchmarks for it, and prints their folder.
// `synod bench --effect4` and `synod bench editions` run this script.
import { buildSync } from "esbuild"
import { cpSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { filesIn } from "../package/effect3.mjs"
import { writeLibrary } from "../package/library.mjs"
import { root } from "../package/manifest.mjs"
import { edition, modules } from "./manifest.mjs"
import { install, stage, staged, writeManifest } from "./stage.mjs"

install()
stage()
writeManifest(edition)

const dist = join(staged, "dist")

/** It is inside of dist, so each other build removes it. */
const stamp = join(dist, "bench.stamp")

const changedAt = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0
const inputs = ["effect4/build/src", "scripts/package", "scripts/effect4"].flatMap(filesIn)

if (inputs.some((file) => changedAt(join(root, file)) >= changedAt(stamp))) {
  rmSync(dist, { recursive: true, force: true })
  await writeLibrary(staged, modules(), 4)
  writeFileSync(stamp, "")
}

// Both editions have the same command, and it is the one that runs this script.
cpSync(join(root, "dist", "cli"), join(dist, "cli"), { recursive: true })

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
symlinkSync(dist, join(out, "dist"), "dir")
writeFileSync(join(out, "package.json"), JSON.stringify({ ...edition, name: "synod" }))
console.log(join(out, "benchmarks"))
