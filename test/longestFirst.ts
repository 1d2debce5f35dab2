/**
 * The order in which vitest starts the test files. `durations.json` has the seconds of the long files. As a
 * reporter, this module measures them again. A file that the list does not name still runs.
 */
import fs from "node:fs"
import path from "node:path"
import { fileURLToPath } from "node:url"
import type { Reporter } from "vitest/node"
import { BaseSequencer, type TestModule, type TestSpecification } from "vitest/node"

const folder = fileURLToPath(new URL(".", import.meta.url))
const file = path.join(folder, "durations.json")
const durations: { readonly [name: string]: number } = JSON.parse(fs.readFileSync(file, "utf8"))

const nameOf = ({ moduleId }: TestSpecification | TestModule): string =>
  path.relative(folder, moduleId).replaceAll(path.sep, "/")

/**
 * Starts the longest files first, so that no processor is idle while the last file runs. In a fresh clone vitest
 * starts the largest files first, and some of the longest tests are in the smallest files.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    return (await super.sort(files)).toSorted((a, b) => (durations[nameOf(b)] ?? 0) - (durations[nameOf(a)] ?? 0))
  }
}

/** Writes the files that took 3 seconds or more to `durations.json`. */
export default class DurationsReporter implements Reporter {
  onTestRunEnd(modules: ReadonlyArray<TestModule>): void {
    const long = modules
      .map((module) => [nameOf(module), Math.round(module.diagnostic().duration / 1000)] as const)
      .filter(([, seconds]) => seconds >= 3)
      .toSorted(([, a], [, b]) => b - a)
    fs.writeFileSync(file, `${JSON.stringify(Object.fromEntries(long), undefined, 2)}\n`)
  }
}
