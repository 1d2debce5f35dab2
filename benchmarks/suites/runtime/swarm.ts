/** `npm run swarm system` in a process of its own, with its start and its compiler. */
import { execFile } from "node:child_process"
import { join } from "node:path"
import process from "node:process"
import { promisify } from "node:util"
import { root } from "../../harness/Checkout.js"
import type { Round } from "../../harness/Suite.js"

export const swarm = async () => ({
  run: async (seeds: number): Promise<Round> => {
    const words = [join(root, "scripts/swarm.mjs"), "system", "--seeds", `1..${seeds}`, "--json"]
    const { stdout } = await promisify(execFile)(process.execPath, words, { maxBuffer: 1 << 24 })
    const report = JSON.parse(stdout) as { readonly seeds: number; readonly failedSeeds: number }
    return { operations: report.seeds, checksum: `${report.failedSeeds} failed seeds` }
  }
})
