// Names what has become too slow for `npm test`. It never fails, because a busy machine makes every file slower.
// usage: node scripts/outgrown.mjs REPORT    reads the JSON report of a run of vitest
import { readFileSync } from "node:fs"
import { relative } from "node:path"
import process from "node:process"

/** The limits on two quiet cores, in seconds. */
const limits = { file: 10, tier: 120 }

const { startTime, testResults: files } = JSON.parse(readFileSync(process.argv[2], "utf8"))

for (const file of files) {
  const seconds = (file.endTime - file.startTime) / 1000
  if (seconds <= limits.file) continue
  const tier = file.name.endsWith(".smoke.test.ts") ? "live" : "slow"
  console.log(
    `${relative(".", file.name)} took ${seconds.toFixed(1)} s, and may take ${limits.file} s. ` +
      `Shorten it, or rename it to *.${tier}.test.ts`
  )
}

const seconds = (Math.max(...files.map(({ endTime }) => endTime)) - startTime) / 1000
if (seconds > limits.tier) console.log(`npm test took ${Math.round(seconds)} s, and may take ${limits.tier} s`)
