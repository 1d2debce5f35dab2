/**
 * Returns the CPU seconds of a process and all its descendants, including those that have ended. It reads /proc of
 * Linux, in ticks of 10 ms, and returns `undefined` on other systems.
 */
import { readdirSync, readFileSync } from "node:fs"

const ticksPerSecond = 100

/** The content of /proc/PID/stat: the parent, and the user and system time, including that of ended children. */
export interface Stat {
  readonly parent: number
  readonly ticks: number
}

/** The name of the command is in parentheses, and may contain spaces and parentheses. */
export const parseStat = (line: string): Stat => {
  const fields = line.slice(line.lastIndexOf(")") + 2).split(" ")
  const [, parent] = fields
  const times = fields.slice(11, 15).map(Number)
  return { parent: Number(parent), ticks: times.reduce((sum, time) => sum + time, 0) }
}

/** Returns the ticks of `root` and all its descendants. */
export const treeTicks = (processes: ReadonlyMap<number, Stat>, root: number): number => {
  let ticks = 0
  for (const [pid, stat] of processes) {
    let at: number | undefined = pid
    // a chain of parents cannot be longer than the table; without this limit, a process that has ended could cause an
    // endless loop
    for (let steps = 0; at !== undefined && at !== root && steps < processes.size; steps++) {
      at = processes.get(at)?.parent
    }
    if (at === root) ticks += stat.ticks
  }
  return ticks
}

export const treeCpuSeconds = (root: number): number | undefined => {
  const processes = new Map<number, Stat>()
  let names: ReadonlyArray<string>
  try {
    names = readdirSync("/proc")
  } catch {
    return undefined
  }
  for (const name of names) {
    if (!/^\d+$/.test(name)) continue
    try {
      processes.set(Number(name), parseStat(readFileSync(`/proc/${name}/stat`, "latin1")))
    } catch {
      // the process ended between the two reads
    }
  }
  return processes.has(root) ? treeTicks(processes, root) / ticksPerSecond : undefined
}

/** Returns the bytes that a process and its descendants have passed to `write` and its variants. */
export const writtenBytes = (root: number): number | undefined => {
  try {
    const own = Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${root}/io`, "latin1"))?.[1])
    const children: ReadonlyArray<string> =
      readFileSync(`/proc/${root}/task/${root}/children`, "latin1").match(/\d+/g) ?? []
    return children.reduce((sum, child) => sum + (writtenBytes(Number(child)) ?? 0), own)
  } catch {
    return undefined
  }
}
