/**
 * Lines of 100 bytes, ordered by their first 10: from a file into a file.
 */
import { spawnSync } from "node:child_process"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Records from "../../../src/protocols/sort/Records.js"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"

const width = 100
const shape = { width, key: 10 }

/** Printable keys, the line's number, and a newline at the end, so that line tools read them too. */
const make = (count: number): Uint8Array => {
  const lines = new Uint8Array(count * width).fill(46)
  let state = 7
  for (let i = 0; i < count; i++) {
    for (let at = i * width; at < i * width + shape.key; at++) {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0
      lines[at] = 33 + ((state >>> 16) % 94)
    }
    for (let at = 20, rest = i; rest > 0; at++, rest = Math.floor(rest / 10)) lines[i * width + at] = 48 + (rest % 10)
    lines[i * width + width - 1] = 10
  }
  return lines
}

const sumOf = (lines: Uint8Array): string => {
  let sum = 0
  for (let i = 0; i < lines.length; i++) sum = (sum + lines[i]! * (1 + i % width)) % 0x100000000
  return String(sum)
}

export const expected = (n: number): string => sumOf(make(n))

const timed = (sort: (input: string, output: string) => void) => async (): Promise<Started> => {
  const folder = temporaryFolder("sort")
  const [input, output] = [join(folder, "in"), join(folder, "out")]
  let written = -1
  return {
    run: (n) => {
      if (written !== n) writeFileSync(input, make(n))
      written = n
      sort(input, output)
      const lines = readFileSync(output)
      for (let i = 1; i < n; i++) {
        if (Records.compare(lines, shape, i - 1, i) > 0) return { operations: n, checksum: `out of order at ${i}` }
      }
      return { operations: n, checksum: sumOf(lines) }
    },
    stop: () => rmSync(folder, { recursive: true })
  }
}

export const ours = timed((input, output) => writeFileSync(output, Records.sort(readFileSync(input), shape)))

export const gnu = timed((input, output) => {
  const { status } = spawnSync("sort", ["-s", "-k1.1,1.10", "--parallel=1", "-S", "2G", "-o", output, input], {
    env: { ...process.env, LC_ALL: "C" }
  })
  if (status !== 0) throw new Error(`sort ended with ${status}`)
})

export const hasGnu = (): boolean => spawnSync("sort", ["--version"]).stdout?.includes("GNU") === true
