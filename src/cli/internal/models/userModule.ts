/**
 * A module of the user that a command reads: `synod check ./queue.ts`. TypeScript runs as it is.
 *
 * esbuild joins the file with those that it imports by a relative path or an alias, and with what it uses of `synod`,
 * which is that of this command if the folder has none. Other packages are imported from where the file would find
 * them. The result is a text, so that other threads can run it too.
 */
import * as Effect from "effect/Effect"
import type { BuildFailure, Message, OnResolveArgs, OnResolveResult, Plugin } from "esbuild"
import { existsSync } from "node:fs"
import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises"
import { isBuiltin } from "node:module"
import { tmpdir } from "node:os"
import { basename, dirname, join, resolve } from "node:path"
import process from "node:process"
import { fileURLToPath, pathToFileURL } from "node:url"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import { runnerName } from "../../../lab/applications/internal/portable.js"
import { BadInput } from "../../Errors.js"
import { importMeta } from "./importMeta.js"

// Shortens an index of this package, such as `synod/lab`, to the modules that a file of the user imports. esbuild would
// otherwise read every module of the package, only to leave most of them out.

/**
 * Returns the lines of an index for the names that a source imports from `specifier`. Returns undefined if the source
 * may need more: if it mentions the specifier outside a list of names, or imports a name that is not a module.
 */
export const partOfIndex = (index: string, source: string, specifier: string): string | undefined => {
  const mentions = source.split(/["'`]/).filter((text) => text === specifier).length
  const lists = [...source.matchAll(/\b(?:import|export)\s*(type\s*)?\{([^{}]*)\}\s*from\s*["']([^"']*)["']/g)]
    .filter((found) => found[3] === specifier)
  if (mentions === 0 || lists.length !== mentions) return undefined
  const names = lists.flatMap(([, isType, list = ""]) => isType === undefined ? list.split(",") : [])
    .map((item) => item.trim())
    .filter((item) => item !== "" && !/^type\s+\w+(\s+as\s+\w+)?$/.test(item))
    .map((item) => /^(\w+)(?:\s+as\s+\w+)?$/.exec(item)?.[1])
  const all = index.split("\n")
  const exported = all.map((line) => /(?<=^export ?\* ?as |"\.\/names\/)\w+/.exec(line)?.[0] ?? "")
  const lines = [...new Set(names)].map((name) => all[exported.findIndex((other) => other === name)])
  return lines.includes(undefined) ? undefined : lines.join("\n")
}

/** What a module exports, by name. */
export type Exports = { readonly [name: string]: unknown }

/** A module that was read. `code` runs in any thread. */
export interface OwnModule {
  /** The name of the file, as it was given. */
  readonly file: string
  /** The part after `#`, which names one of several exports. */
  readonly part: string | undefined
  readonly code: string
  readonly exports: Exports
}

const isScript = /\.[cm]?[jt]sx?(#[\w$-]+)?$/

/** Options whose value is a file that a command writes. */
const writes = new Set(["--trace", "--tapes", "--html", "--test", "--out"])

/** Returns the first word that names a module, which is a path or the name of a script. */
export const moduleIn = (words: ReadonlyArray<string>): string | undefined =>
  words.find((word, at) =>
    !word.startsWith("-") && !writes.has(words[at - 1] ?? "") && (isScript.test(word) || /^\.{0,2}\//.test(word))
  )

/** Returns the file that a word names, and the part after `#`. */
export const nameAndPart = (word: string): Pick<OwnModule, "file" | "part"> => {
  const [, file = word, part] = /^(.+)#([\w$-]+)$/.exec(word) ?? []
  return { file, part }
}

/** Reads and runs a module. */
export const read = (word: string, toCode = codeOf): Effect.Effect<OwnModule, BadInput> =>
  Effect.gen(function*() {
    const { file, part } = nameAndPart(word)
    const code = yield* Effect.tryPromise({
      try: () => toCode(file),
      catch: (error) => new BadInput({ message: `${file}: ${withAdvice(refusal(error))}` })
    })
    const exports = yield* Effect.tryPromise({
      try: () => run(code),
      catch: (error) =>
        new BadInput({ message: `${file}${placeOf(error, file)}: ${withAdvice(reasonOf(error), code)}` })
    })
    return { file, part, code, exports }
  })

/** A check of actors tells the user's code from Synod's by its file, so it must not be joined with Synod. */
const codeOf = async (file: string): Promise<string> => {
  const source = await readFile(file, "utf8").catch(() => "") // `compile` says why
  // to join all of `synod/durable` needs its optional packages
  const code = source.includes("ActorCheck") ?
    undefined :
    await compile(file).catch((error: unknown) =>
      refusal(error).includes("Could not resolve") ? undefined : Promise.reject(error)
    )
  return code === undefined || code.includes(runnerName) ? compile(file, false) : code
}

const withAdvice = (reason: string, code = ""): string =>
  /\bvitest\b/i.test(reason) || /\/dist\/testing\.js"/.test(code)
    ? `${reason.split("\n")[0]!.replace(/\.$/, "")}; synod/testing loads only under vitest. Import ActorCheck and ` +
      "models from synod/lab, or run the file with vitest"
    : reason

/**
 * Runs the code of a module and returns its exports. It is imported from a temporary file, because Node does not find
 * the lines of the source for other modules.
 */
export const run = async (code: string): Promise<Exports> => {
  process.setSourceMapsEnabled(true)
  const folder = await mkdtemp(join(tmpdir(), "synod-"))
  try {
    const file = join(folder, "model.mjs")
    await writeFile(file, code)
    return await import(pathToFileURL(file).href) as Exports
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** The native build is faster, but has an install script, so it is not a dependency. */
export const loadEsbuild = async () => {
  const native = await import("esbuild").catch(() => undefined)
  return { esbuild: native ?? await import("esbuild-wasm"), isNative: native !== undefined }
}

export const compile = async (file: string, mayJoinSynod = true): Promise<string> => {
  const isFile = (await stat(file)).isFile()
  if (!isFile) throw new Error("is a folder; name a file, such as ./queue.ts")
  const { esbuild, isNative } = await loadEsbuild()
  const { outputFiles } = await esbuild.build({
    entryPoints: [resolve(file)],
    bundle: true,
    write: false,
    format: "esm",
    platform: "node",
    target: "node26",
    // the same choice as Node makes among the files of a package
    conditions: ["node", "import"],
    mainFields: ["main"],
    ...importMeta,
    sourcemap: "inline",
    sourceRoot: pathToFileURL("/").href,
    outfile: "/model.js",
    logLevel: "silent",
    plugins: [...importMeta.plugins, packages(mayJoinSynod && isNative)]
  })
  return outputFiles[0]!.text
}

/**
 * Marks the packages of the module, so that they are imported and not joined. The exception is `synod`: esbuild leaves
 * out what a model does not use, so that it loads in a tenth of the time. As WebAssembly it would take longer for that
 * than it saves.
 */
const packages = (joinsSynod: boolean): Plugin => ({
  name: "packages",
  setup: (build) => {
    /** The folder with the modules of `synod`, once it is known. */
    let ours: string | undefined
    const find = async ({ importer, kind, path: name, resolveDir }: OnResolveArgs): Promise<OnResolveResult> => {
      const from = (folder: string) => build.resolve(name, { importer, kind, resolveDir: folder, pluginData: packages })
      const found = await from(resolveDir)
      if (/^synod(\/|$)/.test(name)) {
        const isHere = found.errors.length === 0
        const { errors, path, sideEffects } = isHere ? found : await from(fileURLToPath(new URL(".", import.meta.url)))
        if (errors.length > 0) return found
        if (!joinsSynod) return { path: pathToFileURL(path).href, external: true }
        const single = singleModule(path)
        ours ??= /^.*[\\/]dist[\\/](modules[\\/])?/.exec(single)?.[0]
        return { path: single, sideEffects }
      }
      const { errors, path } = found
      return errors.length === 0 && /\.[cm]?js$/.test(path) ? { path: pathToFileURL(path).href, external: true } : found
    }
    // esbuild reads the folders of a package again for each search, and all modules of `synod` find the same packages
    const known = new Map<string, Promise<OnResolveResult>>()
    /** The parts of the indexes of `synod` that were imported. */
    const indexes: Array<string> = []
    build.onResolve({ filter: /^[^./]/ }, async (given) => {
      const { importer, kind, path: name, pluginData, resolveDir } = given
      if (kind === "entry-point" || pluginData === packages) return undefined
      if (isBuiltin(name)) return { path: name, external: true }
      const key = [name, kind, ours !== undefined && importer.startsWith(ours) ? ours : resolveDir].join("\n")
      if (!known.has(key)) known.set(key, find(given))
      const found = await known.get(key)!
      const { path = "" } = found
      if (ours === undefined || !path.startsWith(ours) || dirname(path) !== resolve(ours)) return found
      const contents = partOfIndex(await readFile(path, "utf8"), await readFile(importer, "utf8"), name)
      return contents === undefined ? found : { ...found, suffix: `?${indexes.push(contents) - 1}` }
    })
    build.onLoad({ filter: /[\\/]dist[\\/](modules[\\/])?\w+\.js$/ }, ({ suffix }) => {
      const contents = suffix === "" ? undefined : indexes[Number(suffix.slice(1))]
      return contents === undefined ? undefined : { contents }
    })
  }
})

/** Returns the file that bundlers take instead of one that Node.js takes. */
const singleModule = (path: string): string => {
  const single = path.replace(/^.*[\\/]dist([\\/])/, "$&modules$1")
  return existsSync(single) ? single : path
}

const isBuildFailure = (error: unknown): error is BuildFailure => error instanceof Error && "errors" in error

const refusal = (error: unknown): string => {
  const first = isBuildFailure(error) ? error.errors[0] : undefined
  return first === undefined ? reasonOf(error) : sentence(first)
}

const sentence = ({ location, text }: Message): string => {
  if (location === null) return text
  return `line ${location.line}, column ${location.column + 1}: ${text}`
}

/** Returns the line of the file at which an error was thrown, if its stack names one. */
const placeOf = (error: unknown, file: string): string => {
  const stack = error instanceof Error ? error.stack ?? "" : ""
  const frame = stack.split("\n").find((line) => line.includes(`/${basename(file)}:`))
  const [, at] = /:(\d+):\d+\)?$/.exec(frame ?? "") ?? []
  return at === undefined ? "" : `: line ${at}`
}
