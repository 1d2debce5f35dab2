// Writes the library twice. Node.js spends more time on finding and reading a small module than on running it, so it
// gets a few joined files in dist/internal. Each public module has a file in dist, which exports its names from there.
// Bundlers take the single modules in dist/modules, so that they can leave out what a program does not use.
// The command and its server are further joined files, in dist/cli. They import those of the library.
import { decode, encode } from "@jridgewell/sourcemap-codec"
import { transform } from "esbuild"
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path"
import { rollup } from "rollup"
import { columnIn, compact } from "./compact.mjs"
import { bundleName, bundleSource, isBundle } from "./inspector.mjs"
import { publicModules, root } from "./manifest.mjs"
import { programs } from "./programs.mjs"

const fileOf = (name) => join(root, "src", `${name}.ts`)
const nameOf = (file) => relative(join(root, "src"), file).split(sep).join("/").slice(0, -".ts".length)

const isOfCommand = (id) => /^(cli\/|server\/(?!client\/))/.test(nameOf(id))

const write = (name, text) => {
  const file = join(root, "dist", name)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}

/** Returns a module and everything that it imports. */
const reached = (first, getModuleInfo) => {
  const ids = new Set([first])
  for (const id of ids) for (const other of getModuleInfo(id).importedIds) ids.add(other)
  return ids
}

/** Subfolders that some programs load without the rest of their folder. */
const separateParts = ["declare", "time", "contract", "http", "input", "gateway"]

/**
 * Returns the joined file of each module that `synod` imports. Other modules may need optional packages, and remain
 * apart. Each folder has up to three files, so that a module loads Effect and Schema only if it needs them. What
 * `synod/durable` does not import is in three more files.
 */
const filesOf = (getModuleInfo) => {
  const files = new Map()
  const durable = reached(fileOf("durable"), getModuleInfo)
  for (const id of reached(fileOf("index"), getModuleInfo)) {
    const [room, ...rest] = nameOf(id).split("/")
    if (!isAbsolute(id) || rest.length === 0) continue
    const packages = [...reached(id, getModuleInfo)].filter((other) => !isAbsolute(other))
    const weight = packages.length === 0 ? "pure" : packages.includes("effect/Schema") ? "schema" : "effect"
    const folder = separateParts.includes(rest[0]) ? rest[0] : room
    files.set(id, `${folder}-${weight}${durable.has(id) ? "" : "-rest"}`)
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

/**
 * Lets the importers of a module that passes on all exports of a package read them from that package. Rollup would put
 * a getter before each, such as `Effect.flatMap` on Effect 4. All lines keep their numbers.
 */
const withDirectAccess = (code) => {
  const [line, ...others] = code.match(/^export \* from "[^.].*/gm) ?? []
  return line === undefined || others.length > 0
    ? { code }
    : { code: code.replace(line, line.replace("*", "* as passedOn")), syntheticNamedExports: "passedOn" }
}

/**
 * Gives each module of `synod` a file that only passes it on. esbuild keeps a module that a dynamic import can reach,
 * even an unused one, if the index names it directly. Bundles for browsers cannot resolve those imports at all, so the
 * field `browser` of package.json leaves out the modules that have them.
 */
const withDroppableNames = (index) =>
  index.replaceAll(/^export (?:\* as (\w+)|\{ (\w+) \}) from .*/gm, (line, module, name = module) => {
    write(`modules/names/${name}.js`, `${line.replace("./", "../")}\n`)
    return `export { ${name} } from "./names/${name}.js";`
  })

const { compilerOptions } = JSON.parse(readFileSync(join(root, "config/tsconfig.base.json"), "utf8"))

/** Translates each module that an input reaches. In a joined file, esbuild would rename classes. */
const plugin = (publicFiles) => {
  const translated = new Map()
  return {
    name: "modules",
    resolveId: (path, importer) =>
      importer === undefined ? path : resolve(dirname(importer), path.replace(/\.js$/, ".ts")),
    load: async (id) => {
      const { code, map } = await transform(isBundle(id) ? bundleSource() : readFileSync(id, "utf8"), {
        loader: "ts",
        target: "node26",
        tsconfigRaw: { compilerOptions },
        sourcefile: id,
        sourcemap: true,
        sourcesContent: false
      })
      translated.set(id, code)
      return { ...withDirectAccess(code), map }
    },
    // bundlers need no module that only the command reaches
    generateBundle() {
      const ids = new Set(publicFiles)
      for (const id of ids) {
        const { dynamicallyImportedIds, importedIds } = this.getModuleInfo(id)
        for (const other of [...importedIds, ...dynamicallyImportedIds].filter(isAbsolute)) ids.add(other)
        const name = nameOf(id)
        const code = translated.get(id)
        write(`modules/${name}.js`, compact(name === "index" ? withDroppableNames(code) : code))
      }
    },
    renderChunk: (code) => ({ code: withFastNamespaces(code), map: null })
  }
}

/** Keeps of a source map what names the file and the line in a stack trace. The columns would take four times as much. */
const byLines = ({ file, mappings, sources, version }, code, compacted) => {
  const [before, after] = [code.split("\n"), compacted.split("\n")]
  const beginsLine = (segment, at, all) => at === 0 || segment[1] !== all[at - 1][1] || segment[2] !== all[at - 1][2]
  const lines = decode(mappings).map((segments, at) =>
    segments.filter(beginsLine)
      .map(([column, ...origin]) => [columnIn(after[at], before[at], column), ...origin.slice(0, 3)])
      // spaces and closing brackets call nothing
      .filter(([column], index, all) => /[^)\]};,]/.test(after[at].slice(column, all[index + 1]?.[0])))
  )
  return { version, file, sources, names: [], mappings: encode(lines) }
}

export const writeLibrary = async () => {
  const modules = publicModules()
  const build = await rollup({
    input: {
      ...Object.fromEntries(modules.map(({ path, source }) => [path, fileOf(source)])),
      ...Object.fromEntries(Object.entries(programs).map(([path, file]) => [path, join(root, file)])),
      // the inspector is only text, so both forms of the library share one file
      [`modules/${bundleName}`]: fileOf(bundleName)
    },
    external: (id) => !id.startsWith(".") && !isAbsolute(id),
    treeshake: false,
    preserveEntrySignatures: "strict",
    plugins: [plugin(modules.map(({ source }) => fileOf(source)))],
    onwarn: ({ code, message }) => {
      // some modules have only types; a cycle between the joined files is an error
      if (code !== "CIRCULAR_DEPENDENCY" && code !== "EMPTY_BUNDLE") throw new Error(message)
    }
  })
  let files
  const { output } = await build.generate({
    dir: join(root, "dist"),
    chunkFileNames: ({ moduleIds }) => `${moduleIds.some((id) => isOfCommand(id)) ? "cli" : "internal"}/[name].js`,
    manualChunks: (id, { getModuleInfo }) => (files ??= filesOf(getModuleInfo)).get(id),
    onlyExplicitManualChunks: true,
    hoistTransitiveImports: false,
    generatedCode: "es2015",
    sourcemap: "hidden",
    sourcemapExcludeSources: true
  })
  const chunks = output.filter(({ type }) => type === "chunk")
  for (const { code, fileName, map } of chunks) {
    const compacted = compact(code)
    // a file that only passes names on is in no stack trace
    if (code.split("\n").every((line) => /^((import|export) .*;)?$/.test(line))) write(fileName, compacted)
    else {
      write(fileName, `${compacted}//# sourceMappingURL=${map.file}.map\n`)
      write(`${fileName}.map`, JSON.stringify(byLines(map, code, compacted)))
    }
  }
  chmodSync(join(root, "dist", "cli", "main.js"), 0o755)
}
