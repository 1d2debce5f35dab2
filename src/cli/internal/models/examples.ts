/** Finds the examples of this package, in the edition of the application. */
import { existsSync } from "node:fs"
import { fileURLToPath } from "node:url"

/** This code runs in dist/cli. Only the package for Effect 3 has the translation in dist/effect3. */
export const exampleFile = (name: string): string => {
  const top = existsSync(new URL("../effect3", import.meta.url)) ? "../effect3" : "../.."
  return fileURLToPath(new URL(`${top}/examples/${name}`, import.meta.url))
}
