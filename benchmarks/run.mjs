// Compiles the benchmarks to build/bench and runs them. They import the package by its name, so they measure the dist
// that is published.
import { buildSync } from "esbuild"
import { readdirSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath, pathToFileURL } from "node:url"
import { showProgress } from "../scripts/progress.mjs"

const here = fileURLToPath(new URL(".", import.meta.url))

/** The suites import some private files of these folders by their paths. */
const shared = ["src/lab/benchmark/internal", "src/core", "src/protocols/sort"].map((folder) => join(here, "..", folder))

const pathsIn = (folder) => ["", ...readdirSync(folder, { recursive: true })].map((name) => join(folder, name))

const inputs = () => [here, ...shared].flatMap(pathsIn)

/** Whether `out` was compiled after the last change. Folders count too, because they change when a file is deleted. */
const isCurrent = (out) => {
  const compiledAt = statSync(join(out, "compiled"), { throwIfNoEntry: false })?.ctimeMs ?? 0
  return inputs().every((path) => statSync(path).ctimeMs < compiledAt)
}

const strip = (out) => {
  rmSync(out, { recursive: true, force: true })
  buildSync({
    entryPoints: inputs().filter((path) => path.endsWith(".ts") && !path.endsWith(".d.ts")),
    outdir: out,
    outbase: join(here, ".."),
    target: "node26",
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    logLevel: "warning"
  })
  writeFileSync(join(out, "compiled"), "")
}

/** Only a terminal gets this progress, because programs expect a single line on standard error for bad usage. */
const load = async (out) => {
  const stop = process.stderr.isTTY ? showProgress("synod bench: compiling the benchmarks", 2_000) : undefined
  try {
    if (!isCurrent(out)) strip(out)
    return await import(pathToFileURL(join(out, "benchmarks", "main.js")).href)
  } finally {
    stop?.()
  }
}

/** See Options in main.ts. */
export const bench = async (given) => {
  // a listing must not delete the files of a measurement that is running
  const out = join(here, "..", "build", given.list ? "bench-list" : "bench")
  const { main } = await load(out)
  await main({ ...given, showProgress: (text) => showProgress(text, 10_000) })
}
