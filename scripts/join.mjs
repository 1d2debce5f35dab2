// Joins the modules of the library into a few files for Node.js, which spends more time on finding and reading a small
// module than on running it. Each public module keeps a file in dist, which exports its names from the joined file.
// Bundlers take the single modules in dist/modules, so that they can leave out what a program does not use.
// usage: node scripts/join.mjs    The build runs it.
import { transform } from "esbuild"
import { readdirSync, readFileSync } from "node:fs"
import { isAbsolute, join, relative, sep } from "node:path"
import { fileURLToPath } from "node:url"
import { rollup } from "rollup"

const root = fileURLToPath(new URL("..", import.meta.url))
const folder = join(root, "dist", "modules")

const nameOf = (file) => relative(folder, file).split(sep).join("/").slice(0, -".js".length)

/** Returns the modules that users may import. */
const publicModules = () => {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))
  const closed = Object.keys(exports).filter((path) => exports[path] === null).map((path) => path.slice(2, -1))
  return readdirSync(folder, { recursive: true })
    .filter((file) => file.endsWith(".js"))
    .map((file) => nameOf(join(folder, file)))
    .filter((name) => !name.split("/").includes("internal") && !closed.some((start) => name.startsWith(start)))
}

/** Returns a module and everything that it imports. */
const reached = (first, getModuleInfo) => {
  const ids = new Set([first])
  for (const id of ids) for (const other of getModuleInfo(id).importedIds) ids.add(other)
  return ids
}

/**
 * Returns the joined file of each module that `synod` imports. Other modules may need optional packages, and remain
 * apart. Each folder has up to three files, so that a module loads Effect and Schema only if it needs them.
 */
const filesOf = (getModuleInfo) => {
  const files = new Map()
  for (const id of reached(join(folder, "index.js"), getModuleInfo)) {
    const [room, ...rest] = nameOf(id).split("/")
    if (!isAbsolute(id) || rest.length === 0) continue
    const packages = [...reached(id, getModuleInfo)].filter((other) => !isAbsolute(other))
    const weight = packages.length === 0 ? "pure" : packages.includes("effect/Schema") ? "schema" : "effect"
    // the explorer imports the catalogue, and the public modules of the codecs are in `network`
    files.set(id, `${rest[0] === "explorer" ? rest[0] : room === "codec" ? "network" : room}-${weight}`)
  }
  return files
}

/**
 * Gives the objects that stand for modules their prototype afterwards. V8 keeps a literal without a prototype as a
 * dictionary, and would search it at each call such as `ActorRef.tell`. All lines keep their numbers.
 */
const withFastNamespaces = (code) =>
  code.replaceAll(
    /(?<=Object\.defineProperty\()\{\n\s*__proto__: null,([^{}]*)\}/g,
    "Object.setPrototypeOf({\n$1}, null)"
  )

const plugin = {
  name: "modules",
  load: (id) => ({ code: readFileSync(id, "utf8"), map: readFileSync(`${id}.map`, "utf8") }),
  // Removes the comments of each module. In a joined file, esbuild would rename classes.
  transform: (code) => transform(code, { sourcemap: true, sourcesContent: false }),
  renderChunk: (code) => ({ code: withFastNamespaces(code), map: null })
}

const build = await rollup({
  input: Object.fromEntries(publicModules().map((name) => [name, join(folder, `${name}.js`)])),
  external: (id) => !id.startsWith(".") && !isAbsolute(id),
  treeshake: false,
  preserveEntrySignatures: "strict",
  plugins: [plugin],
  onwarn: ({ code, message }) => {
    // some modules have only types; a cycle between the joined files is an error
    if (code !== "CIRCULAR_DEPENDENCY" && code !== "EMPTY_BUNDLE") throw new Error(message)
  }
})
let files
await build.write({
  dir: join(root, "dist"),
  chunkFileNames: "internal/[name].js",
  manualChunks: (id, { getModuleInfo }) => (files ??= filesOf(getModuleInfo)).get(id),
  onlyExplicitManualChunks: true,
  hoistTransitiveImports: false,
  generatedCode: "es2015",
  sourcemap: true,
  sourcemapExcludeSources: true
})
