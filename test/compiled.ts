/**
 * Compiles src into build/src, from where Node.js itself loads it in tests. If vitest loads a module, each use of an
 * import calls a getter, and searches and simulations take a fifth longer.
 */
import { buildSync } from "esbuild"
import fs from "node:fs"
import path from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import type { Plugin } from "vitest/config"
import type { TestProject } from "vitest/node"
import { bundleName, bundleSource } from "../scripts/package/inspector.mjs"
import { sourceOf } from "../scripts/package/manifest.mjs"

const src = fileURLToPath(new URL("../src/", import.meta.url))
/** scripts/planted-bugs/byTest.mjs names a folder of its own, in which it plants bugs. */
const folder = fileURLToPath(new URL(`../build/${process.env["SYNOD_COMPILED"] ?? "src"}/`, import.meta.url))

export const compiledFiles = /\/build\/src(-\d+)?\/.*\.js$/

const tsconfig = fileURLToPath(new URL("../config/tsconfig.base.json", import.meta.url))

const namesIn = (top: string) => fs.readdirSync(top, { recursive: true, encoding: "utf8" })

/** Unlike the time of modification, this time also moves when a file is renamed or restored. */
const changedAt = (file: string): number => fs.statSync(file, { throwIfNoEntry: false })?.ctimeMs ?? 0

/** Compiles only what has changed. That saves seconds, and another run of tests may be reading the folder. */
const compile = (): void => {
  fs.mkdirSync(folder, { recursive: true })
  const settings = changedAt(tsconfig)
  const modules = new Set(namesIn(src).filter((name) => name.endsWith(".ts")).map((name) => name.slice(0, -3)))
  const stale = [...modules].filter((name) =>
    changedAt(`${folder}${name}.js`) <= Math.max(settings, changedAt(`${src}${name}.ts`))
  )
  if (stale.length > 0) {
    buildSync({
      entryPoints: stale.map((name) => `${src}${name}.ts`),
      outbase: src,
      outdir: folder,
      format: "esm",
      sourcemap: true,
      sourcesContent: false,
      tsconfig,
      target: "node26"
    })
  }
  const bundle = `${folder}${bundleName}.js`
  const edited = Math.max(
    ...namesIn(`${src}cluster/inspector`).map((name) => changedAt(`${src}cluster/inspector/${name}`))
  )
  if (stale.includes(path.normalize(bundleName)) || changedAt(bundle) <= edited) {
    fs.writeFileSync(bundle, bundleSource())
  }
  for (const name of namesIn(folder)) {
    const module = /^(.*)\.js(\.map)?$/.exec(name)?.[1]
    if (module !== undefined && !modules.has(module)) fs.rmSync(folder + name)
  }
}

export const setup = (project: TestProject): void => {
  compile()
  project.onTestsRerun(compile)
}

/** Resolves `synod` and relative imports of src to the compiled files. */
export const compiledSource: Plugin = {
  name: "compiled source",
  enforce: "pre",
  // vitest caches a file with its resolved imports. Runs with different folders would mix two copies of src.
  configureVitest: ({ defineCacheKeyGenerator }) =>
    defineCacheKeyGenerator(() => process.env["SYNOD_COMPILED"] === undefined ? undefined : false),
  resolveId: (id, importer) => {
    if (id === "synod") return `${folder}index.js`
    if (id.startsWith("synod/")) return `${folder}${sourceOf(id.slice("synod/".length))}.js`
    if (!id.startsWith(".") || importer === undefined) return undefined
    const file = path.resolve(path.dirname(importer), id)
    if (!file.startsWith(src)) return undefined
    return folder + file.slice(src.length).replace(/\.ts$/, ".js")
  }
}
