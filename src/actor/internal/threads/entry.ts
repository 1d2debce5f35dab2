/** The module with which a thread begins. */
import { createRequire } from "node:module"
import process from "node:process"
import { pathToFileURL } from "node:url"
import * as WorkerThreads from "node:worker_threads"

/**
 * `tsx` registers its hooks only on the main thread if Node.js lacks `isInternalThread`, as version 20 does. Then a
 * thread registers them itself, before it imports the module.
 */
export const entryOf = (module: string): URL => {
  const api = "isInternalThread" in WorkerThreads ? undefined : tsxApi()
  if (api === undefined) return new URL(module)
  const source = `import { register } from ${JSON.stringify(api)}; register(); await import(${JSON.stringify(module)})`
  return new URL(`data:text/javascript,${encodeURIComponent(source)}`)
}

/** The URL of the API of `tsx`, if the process has loaded it. Its command names the loader by URL, and a person by name. */
const tsxApi = (): string | undefined => {
  const flags = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ")
  const [, loader] = /--import[= ]"?(tsx(?:\/esm)?|\S*\/tsx\/dist\/loader\.mjs)(?=["\s]|$)/.exec(flags) ?? []
  if (loader === undefined) return undefined
  const from = loader.startsWith("file:") ? loader : `${process.cwd()}/`
  return pathToFileURL(createRequire(from).resolve("tsx/esm/api")).href.replace(/\.cjs$/, ".mjs")
}
