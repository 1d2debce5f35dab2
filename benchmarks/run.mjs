// Compiles the benchmarks to build/bench and runs them. They import the package by its name, so they measure the dist
// that is published.
import { buildSync } from "esbuild"
import { readdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { showProgress } from "../scripts/progress.mjs"

const here = fileURLToPath(new URL(".", import.meta.url))

const strip = (out) => {
  rmSync(out, { recursive: true, force: true })
  buildSync({
    entryPoints: readdirSync(here, { recursive: true })
      .filter((name) => name.endsWith(".ts") && !name.endsWith(".d.ts"))
      .map((name) => join(here, name)),
    outdir: out,
    outbase: here,
    target: "node20",
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    logLevel: "warning"
  })
}

/** See Options in main.ts. */
export const bench = async (given) => {
  // a listing must not delete the files of a measurement that is running
  const out = join(here, "..", "build", given.list ? "bench-list" : "bench")
  strip(out)
  const { main } = await import(pathToFileURL(join(out, "main.js")).href)
  await main({ ...given, showProgress: (text) => showProgress(text, 10_000) })
}
