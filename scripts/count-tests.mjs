// Reads the JSON report of a run of vitest, and writes what the summary of .ci/run needs. Fails if no test has passed.
// usage: node scripts/count-tests.mjs PREFIX    reads PREFIX.json, and writes PREFIX.counts, PREFIX.failed and PREFIX.skipped
import { readFileSync, writeFileSync } from "node:fs"
import { relative } from "node:path"
import process from "node:process"

const prefix = process.argv[2]
const files = JSON.parse(readFileSync(`${prefix}.json`, "utf8")).testResults
const tests = files.flatMap((file) => file.assertionResults)
const passed = tests.filter(({ status }) => status === "passed")
const skipped = tests.filter(({ status }) => status !== "passed" && status !== "failed")

// a file that does not load has no test in the report, and counts as one failure
const failed = files.flatMap((file) => {
  const names = file.assertionResults.filter(({ status }) => status === "failed").map(({ fullName }) => fullName)
  return (file.status === "failed" && names.length === 0 ? ["the whole file"] : names)
    .map((name) => `${relative(".", file.name)} > ${name}\n`)
})

for (const { fullName } of skipped) console.log(`SKIPPED TEST: ${fullName}`)
console.log(`tests: ${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`)
writeFileSync(`${prefix}.counts`, `${passed.length} ${failed.length}\n`)
writeFileSync(`${prefix}.failed`, failed.join(""))
writeFileSync(`${prefix}.skipped`, skipped.length === 0 ? "" : `${skipped.length} tests, named in its output\n`)
if (passed.length === 0) {
  console.log("no test has passed")
  process.exitCode = 1
}
