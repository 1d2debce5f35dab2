/**
 * SPIN on two-phase commit with the same transitions: every step is one of a single process, without partial-order reduction, so that it
 * stores the states that the others find.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"
import type { Size } from "./searches.js"
import { searcher } from "./searches.js"

/** Sets of resource managers are masks, which keeps SPIN's states short. */
const model = (managers: number): string => {
  const all = 2 ** managers - 1
  const steps = Array.from({ length: managers }, (_, i) => {
    const one = 1 << i
    const leave = (...sets: ReadonlyArray<string>): string =>
      sets.map((set) => `${set} = ${set} & ${all & ~one}; `).join("")
    return [
      `manager == 0 && (said & ${one}) -> heard = heard | ${one}`,
      `(working & ${one}) -> ${leave("working")}prepared = prepared | ${one}; said = said | ${one}`,
      `(working & ${one}) -> ${leave("working")}aborted = aborted | ${one}`,
      `manager == 1 -> ${leave("working", "prepared", "aborted")}committed = committed | ${one}; assert(!aborted)`,
      `manager == 2 -> ${leave("working", "prepared", "committed")}aborted = aborted | ${one}; assert(!committed)`
    ]
  }).flat()
  return `byte working = ${all}, prepared, committed, aborted, heard, said, manager;
active proctype system() {
  do
${
  [`manager == 0 && heard == ${all} -> manager = 1`, "manager == 0 -> manager = 2", ...steps]
    .map((step) => `  :: d_step { ${step} }`).join("\n")
}
  od
}
`
}

export const isInstalled = (): boolean =>
  spawnSync("spin", ["-V"]).status === 0 && spawnSync("gcc", ["--version"]).status === 0

export const start = (managers: number, { states }: Size) => async (): Promise<Started> => {
  const folder = temporaryFolder("spin")
  writeFileSync(join(folder, "model.pml"), model(managers))
  execFileSync("spin", ["-a", "model.pml"], { cwd: folder })
  execFileSync("gcc", ["-O3", "-DNOREDUCE", "-DSAFETY", "-DNOFAIR", "-o", "pan", "pan.c"], { cwd: folder })
  const search = () => {
    const said = execFileSync(join(folder, "pan"), ["-m100000", "-w22"], { cwd: folder, encoding: "utf8" })
    const numberBefore = (what: string): number => Number(new RegExp(`(\\d+) ${what}`).exec(said)?.[1])
    if (!said.includes("errors: 0")) throw new Error(`SPIN found an error: ${said}`)
    return { states: numberBefore("states, stored"), edges: numberBefore("transitions") }
  }
  return { ...searcher(states, search), stop: () => rmSync(folder, { recursive: true }) }
}
