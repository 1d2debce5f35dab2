/** The project of the running program, and the data folder of a node whose settings name none. */
import { existsSync, realpathSync } from "node:fs"
import { dirname, join, resolve, sep } from "node:path"
import process from "node:process"
import { hasJournals } from "../../../storage/internal/owners.js"
import { defaults } from "./settings.js"

/**
 * The nearest folder with a `package.json` above the main script, or else that script's folder. If an installed tool
 * runs the program, such as a test runner or the command `synod`, the search begins in the working folder.
 */
export const projectFolder = (): string => {
  const [, main = ""] = process.argv
  const script = existsSync(main) ? realpathSync(main) : undefined
  const start = script === undefined || script.split(sep).includes("node_modules") ? process.cwd() : dirname(script)
  return packageAround(start) ?? start
}

const packageAround = (folder: string): string | undefined => {
  if (existsSync(join(folder, "package.json"))) return folder
  return dirname(folder) === folder ? undefined : packageAround(dirname(folder))
}

/** The folder `data` of the project, unless the one in the working folder has a store. */
export const defaultFolder = (): string => {
  const ofProject = join(projectFolder(), defaults.data)
  return ofProject === resolve(defaults.data) || hasJournals(defaults.data) ? defaults.data : ofProject
}
