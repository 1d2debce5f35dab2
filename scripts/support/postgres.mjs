// The private PostgreSQL server of the tests, for scripts.
import { build } from "esbuild"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { root } from "../package/manifest.mjs"

/** Returns the module that finds and starts the server. */
export const loadPostgres = async () => {
  const entry = join(root, "benchmarks/suites/commit/postgres.ts")
  const outfile = join(root, "build/postgres.mjs")
  await build({ entryPoints: [entry], outfile, bundle: true, platform: "node", format: "esm", packages: "external" })
  return import(pathToFileURL(outfile).href)
}
