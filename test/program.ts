/** What a child process runs: plain JavaScript, since to load types costs more than most tests. */
import { build, type Plugin } from "esbuild"
import * as path from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { sourceOf } from "../scripts/package/manifest.mjs"

const root = fileURLToPath(new URL("../", import.meta.url))
const src = path.join(root, "src", path.sep)

const compiled = (name: string) => ({ path: pathToFileURL(path.join(root, "build/src", name)).href, external: true })

/** The child loads the files that test/compiled.ts has made. */
const withCompiledSource: Plugin = {
  name: "compiled source",
  setup: ({ onResolve }) => {
    onResolve(
      { filter: /^synod(\/|$)/ },
      ({ path: id }) => compiled(`${sourceOf(id.slice("synod/".length) || "index")}.js`)
    )
    onResolve({ filter: /^\./ }, ({ path: id, resolveDir }) => {
      const file = path.resolve(resolveDir, id)
      return file.startsWith(src) ? compiled(file.slice(src.length)) : undefined
    })
  }
}

/** Bundles a file with the helpers of tests that it imports, and returns the path of the program. */
export const programOf = async (file: URL): Promise<string> => {
  const entry = fileURLToPath(file)
  const outfile = path.join(root, "build/programs", path.relative(root, entry).replace(/\.ts$/, ".mjs"))
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node26",
    packages: "external",
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    plugins: [withCompiledSource],
    logLevel: "error"
  })
  return outfile
}
