/** The order in which vitest starts the test files. */
import fs from "node:fs"
import { fileURLToPath } from "node:url"
import { BaseSequencer, type TestSpecification } from "vitest/node"

/** Test files that take 20 seconds or more, the longest first. */
const long = [
  "catalogue/mutants/Mutants.test.ts",
  "services/replica/Conformance.live.test.ts",
  "catalogue/verified/Verified.test.ts",
  "lab/testing/Laws.test.ts",
  "catalogue/theory/Witnesses.test.ts",
  "cli/Killed.live.test.ts",
  "benchmarks/Command.live.test.ts",
  "released/Upgrade.live.test.ts",
  "cli/OperationsPage.live.test.ts",
  "examples.live.test.ts",
  "lab/explorer/Html.live.test.ts",
  "services/replica/disk/DiskState.live.test.ts",
  "storage/Damage.live.test.ts",
  "cli/Backup.live.test.ts",
  "storage/Kill.live.test.ts"
].map((name) => fileURLToPath(new URL(name, import.meta.url)))

const missing = long.filter((file) => !fs.existsSync(file))
if (missing.length > 0) throw new Error(`test/longestFirst.ts names files that do not exist: ${missing.join(", ")}`)

const rank = ({ moduleId }: TestSpecification): number => {
  const place = long.indexOf(moduleId)
  return place === -1 ? long.length : place
}

/**
 * Starts the longest files first, so that no processor is idle while the last file runs. Without the durations of an
 * earlier run, vitest starts the largest files first, and some of the longest tests are in the smallest files.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
  }
}
