import { existsSync } from "node:fs"
import { resolve } from "node:path"

/**
 * The path of a file or folder of the public corpora, or `undefined` if `SYNOD_CORPORA` does not name their folder.
 * A missing path is an error, so that a wrong setting skips no test. CONTRIBUTING.md lists the corpora.
 */
export const corpus = (...parts: ReadonlyArray<string>): string | undefined => {
  const folder = process.env["SYNOD_CORPORA"]
  if (folder === undefined || folder === "") return undefined
  const path = resolve(folder, ...parts)
  if (existsSync(path)) return path
  throw new Error(`${path} is missing. Add it as CONTRIBUTING.md describes, or unset SYNOD_CORPORA.`)
}
