/**
 * Compiles src into build/src, from where Node.js itself loads it in tests. If vitest loads a module, each use of an
 * import calls a getter, and searches and simulations take a fifth longer.
 */
import { buildSync } from "esbuild"
import fs from "node:fs"
import path from "node:path"
import { fileURLToPath } from "node:url"
import type { Plugin } from "vitest/config"
import type { TestProject } from "vitest/node"

const src = fileURLToPath(new URL("../src/", import.meta.url))
const folder = fileURLToPath(new URL("../build/src/", import.meta.url))

export const compiledFiles = /\/build\/src\//

/** Writes only what has changed, because another run of tests may be reading the folder. */
const compile = (): void => {
  const { outputFiles } = buildSync({
    entryPoints: [`${src}**/*.ts`],
    outbase: src,
    outdir: folder,
    write: false,
    format: "esm",
    sourcemap: true,
    sourcesContent: false,
    tsconfig: fileURLToPath(new URL("../tsconfig.base.json", import.meta.url)),
    target: "es2022"
  })
  for (const { path: file, text } of outputFiles) {
    if (fs.existsSync(file) && fs.readFileSync(file, "utf8") === text) continue
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, text)
  }
  const current = new Set(outputFiles.map(({ path: file }) => file))
  for (const name of fs.readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    if (/\.js(\.map)?$/.test(name) && !current.has(folder + name)) fs.rmSync(folder + name)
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
  resolveId: (id, importer) => {
    if (id === "synod") return `${folder}index.js`
    if (id.startsWith("synod/")) return `${folder}${id.slice("synod/".length)}.js`
    if (!id.startsWith(".") || importer === undefined) return undefined
    const file = path.resolve(path.dirname(importer), id)
    return file.startsWith(src) ? folder + file.slice(src.length).replace(/\.ts$/, ".js") : undefined
  }
}
