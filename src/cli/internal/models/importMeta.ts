/** The options of esbuild that give each file of a bundle the `import.meta` that it has when Node.js imports it. */
import type { BuildOptions, Plugin } from "esbuild"
import { readFileSync } from "node:fs"
import { dirname } from "node:path"
import { pathToFileURL } from "node:url"

const name = "__synodImportMeta"

/** Node.js resolves from another module than the caller only through a hook. A banner keeps the real `import.meta`. */
const banner = `const ${name}Of = (place) => ({ ...place, main: false, resolve: (specifier) => {
  const hooks = process.getBuiltinModule("node:module").registerHooks({
    resolve: (given, context, next) => next(given, { ...context, parentURL: place.url })
  })
  try { return import.meta.resolve(specifier) } finally { hooks.deregister() }
} });`

/** A file that mentions `import.meta` imports it from a small module of its own. Its lines keep their numbers. */
const plugin: Plugin = {
  name: "import.meta",
  setup: (build) => {
    build.onLoad({ filter: /\.m?[jt]sx?$/, namespace: "file" }, ({ path }) => {
      const source = readFileSync(path, "utf8")
      if (!/\bimport\s*\.\s*meta\b/.test(source)) return undefined
      return { contents: source.replace(/^\uFEFF?(#!.*\r?\n)?/, `$1import ${name} from "${name}";`), loader: "default" }
    })
    build.onResolve({ filter: new RegExp(`^${name}$`) }, ({ importer }) => ({ path: importer, namespace: name }))
    build.onLoad({ filter: /./, namespace: name }, ({ path }) => {
      const place = { url: pathToFileURL(path).href, dirname: dirname(path), filename: path }
      return { contents: `export default /* @__PURE__ */ ${name}Of(${JSON.stringify(place)})` }
    })
  }
}

export const importMeta = {
  define: { "import.meta": name },
  banner: { js: banner },
  plugins: [plugin]
} satisfies BuildOptions
