// What package.json says about the modules of the package. A module's name is its path in src, without the extension.
import { readdirSync, readFileSync } from "node:fs"
import { join, sep } from "node:path"
import { fileURLToPath } from "node:url"

export const root = fileURLToPath(new URL("../..", import.meta.url))

export const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))

/** Returns the names of the files with an extension, in a folder and below. */
export const namesIn = (folder, extension) =>
  readdirSync(folder, { recursive: true })
    .filter((file) => file.endsWith(extension))
    .map((file) => file.split(sep).join("/").slice(0, -extension.length))
    .toSorted()

/**
 * The folders that the exports exclude. Some of them have only `types`, because TypeScript names their files in the
 * declarations of a user's library.
 */
const closed = Object.entries(manifest.exports)
  .filter(([path, to]) => path.endsWith("*") && to?.default === undefined)
  .map(([path]) => path.slice(2, -1))

/** Whether users may import a module. `name.e4` is the source of `name` in the edition for Effect 4. */
export const isPublic = (name) =>
  !name.endsWith(".e4") && !name.split("/").includes("internal") && !closed.some((folder) => name.startsWith(folder))

export const publicModules = () => namesIn(join(root, "src"), ".ts").filter(isPublic)
