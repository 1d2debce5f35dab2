// What package.json says about the modules of the package. A module's name is its path in src, without the extension.
import { readdirSync, readFileSync } from "node:fs"
import { join, sep } from "node:path"
import { fileURLToPath } from "node:url"

export const root = fileURLToPath(new URL("../..", import.meta.url))

export const readJson = (file) => JSON.parse(readFileSync(file, "utf8"))

export const manifest = readJson(join(root, "package.json"))

/** Returns the names of the files with an extension, in a folder and below. */
export const namesIn = (folder, extension) =>
  readdirSync(folder, { recursive: true })
    .filter((file) => file.endsWith(extension))
    .map((file) => file.split(sep).join("/").slice(0, -extension.length))
    .toSorted()

/**
 * Returns the modules that users can import. `synod/PATH` is the file dist/PATH.js, and has the names of src/SOURCE.ts.
 * The two differ where a module lies in the folder of its feature, as that of "synod/services/KeyValue" does.
 */
export const publicModules = (exports = manifest.exports) =>
  Object.values(exports).filter((to) => to.default !== undefined).map((to) => ({
    path: to.default.slice("./dist/".length, -".js".length),
    source: to.module.slice("./dist/modules/".length, -".js".length)
  }))

/** Returns the source of `synod/PATH`. Tests also name private modules in this way, and these are their own source. */
export const sourceOf = (path) => sources.get(path) ?? path

const sources = new Map(publicModules().map(({ path, source }) => [path, source]))

/** Returns the option `alias` of esbuild that takes `synod` from src, or from a folder with its compiled files. */
export const aliasesTo = (folder) => ({
  synod: folder,
  ...Object.fromEntries([...sources].map(([path, source]) => [`synod/${path}`, `${folder}/${source}`]))
})
