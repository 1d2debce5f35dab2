// Reads the names of modules and the options of commands from the package that an application has installed.
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { node } from "../effect4/verify/processes.mjs"

export const distOf = (application) => join(application, "node_modules", "synod", "dist")

/** Only vitest can load these modules. */
const needVitest = ["testing", "lab/testing/Vitest", "testing/Vitest"]

/** Returns the names that each module exports. */
export const namesOf = async (application, modules) => {
  const loader = join(application, "load.mjs")
  writeFileSync(loader, "export const load = (name) => import(name)")
  const { load } = await import(pathToFileURL(loader).href)
  const found = new Map()
  for (const module of modules) {
    const path = module === "index" ? "synod" : `synod/${module}`
    found.set(module, needVitest.includes(module) ? [] : Object.keys(await load(path)))
  }
  return found
}

/** Returns the options that the help of each command names. */
export const optionsOf = async (application, commands) => {
  const script = fileURLToPath(new URL("helps.mjs", import.meta.url))
  const helps = (await node([script, join(distOf(application), "cli", "main.js"), ...commands], application)).split(
    "\f"
  )
  return new Map(commands.map((command, i) => [command, [...new Set(helps[i].match(/(?<![\w-])--[a-z][a-z-]*/g))]]))
}
