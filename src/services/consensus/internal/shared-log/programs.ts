/**
 * Tells programs apart, for a cluster that names no application.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { readFileSync } from "node:fs"
import { basename, dirname, join, resolve } from "node:path"
import process from "node:process"

/** The name of the package that has the main script or has installed it. Otherwise that of the script. */
export const programName = (): string => {
  const script = process.argv[1] ?? ""
  for (let path = resolve(script.split("node_modules")[0]!);; path = dirname(path)) {
    const read = (): unknown => JSON.parse(readFileSync(join(path, "package.json"), "utf8")).name
    const name = Result.getOrElse(Result.try(read), () => undefined)
    if (typeof name === "string") return name
    if (path === dirname(path)) return basename(script)
  }
}
