// Runs the test of a bug without the bug and with it. The bug is planted in a compiled copy that no other run loads.
import { transformSync } from "esbuild"
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { root } from "../package/manifest.mjs"
import { planted } from "./bugs.mjs"

/** test/compiled.ts fills this folder of `build`, and keeps each file that is newer than its source. */
const copy = `src-${process.pid}`
const reportFile = join(root, "build", `${copy}.json`)

process.on("exit", () => {
  for (const path of [join(root, "build", copy), reportFile]) rmSync(path, { recursive: true, force: true })
})

/** Returns the result of the test, or of each case if its name has a `%s`. */
const resultsOf = ({ file, name }) => {
  const pattern = `(^| )${name.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll("%s", ".*")}$`
  const vitest = join(root, "node_modules", "vitest", "vitest.mjs")
  rmSync(reportFile, { force: true })
  spawnSync(process.execPath, [vitest, "run", file, "-t", pattern, "--reporter=json", `--outputFile=${reportFile}`], {
    cwd: root,
    env: { ...process.env, SYNOD_COMPILED: copy },
    stdio: ["ignore", "ignore", "inherit"],
    timeout: 300_000
  })
  if (!existsSync(reportFile)) return []
  return JSON.parse(readFileSync(reportFile, "utf8")).testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status === "passed" || status === "failed")
}

const resultsWith = (bug) => {
  const compiled = join(root, "build", bug.file.replace(/^src/, copy).replace(/\.ts$/, ".js"))
  const { code } = transformSync(planted(readFileSync(join(root, bug.file), "utf8"), bug), {
    banner: `globalThis.identity = (value) => value; globalThis.plantedBugs = new Set(["${bug.name}"]);`,
    loader: "ts",
    target: "node26",
    tsconfigRaw: readFileSync(join(root, "config", "tsconfig.base.json"), "utf8")
  })
  writeFileSync(compiled, code)
  const results = resultsOf(bug.test)
  rmSync(compiled)
  return results
}

const failuresOf = (results) =>
  results.flatMap(({ failureMessages }) => failureMessages.map((one) => one.split("\n")[0]))

/** A timeout or another error does not count, because a mistake in the text of a bug would also cause it. */
const isFinding = (failure) => /\bAssertionError\b/.test(failure)

/** Returns whether the test finds the bug, and the reason. */
export const tryTest = (bug) => {
  const sound = resultsOf(bug.test)
  if (sound.length === 0) return { isFound: false, detail: "the test did not run" }
  const [unrelated] = failuresOf(sound)
  if (unrelated !== undefined) return { isFound: false, detail: `it fails without the bug: ${unrelated}` }
  const failures = failuresOf(resultsWith(bug))
  if (failures.length === 0) return { isFound: false, detail: "it does not fail with the bug" }
  const other = failures.find((failure) => !isFinding(failure))
  if (other !== undefined) return { isFound: false, detail: `it fails, but not by an assertion: ${other}` }
  return { isFound: true, detail: failures[0] }
}
