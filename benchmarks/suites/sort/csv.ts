/**
 * A CSV file, ordered by a column of prices: from a file into a file, each in a process of its own. The file has no
 * quotes, which GNU sort cannot read.
 */
import { execFileSync } from "node:child_process"
import { hash } from "node:crypto"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { synodCommand } from "../../harness/Checkout.js"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"

const make = (count: number): ReadonlyArray<{ readonly cents: number; readonly line: string }> => {
  let state = 7
  const next = (): number => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0) >>> 8
  return Array.from({ length: count }, (_, id) => {
    const cents = next()
    return { cents, line: `${id},item ${next() % 100_000},${(cents / 100).toFixed(2)},2024-01-${10 + next() % 19}\n` }
  })
}

const textOf = (rows: ReturnType<typeof make>): string => rows.map(({ line }) => line).join("")

export const expected = (n: number): string => hash("sha256", textOf(make(n).toSorted((a, b) => a.cents - b.cents)))

const timed = (sort: (input: string, output: string) => void) => async (): Promise<Started> => {
  const folder = temporaryFolder("sort")
  const input = join(folder, "in.csv")
  const output = join(folder, "out.csv")
  let written = -1
  return {
    run: (n) => {
      if (written !== n) writeFileSync(input, textOf(make(n)))
      written = n
      const begun = performance.now()
      sort(input, output)
      const wallSeconds = (performance.now() - begun) / 1_000
      return { operations: n, wallSeconds, checksum: hash("sha256", readFileSync(output)) }
    },
    stop: () => rmSync(folder, { recursive: true })
  }
}

export const ours = timed((input, output) => {
  const options = ["--input", input, "--output", output, "--column", "3", "--header", "no"]
  execFileSync(process.execPath, [synodCommand, "sort", ...options])
})

export const gnu = timed((input, output) => {
  execFileSync("sort", ["-s", "-t,", "-k3,3n", "--parallel=2", "-S", "1G", "-o", output, input], {
    env: { ...process.env, LC_ALL: "C" }
  })
})
