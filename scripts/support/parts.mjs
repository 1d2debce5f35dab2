import { existsSync, readFileSync } from "node:fs"
import process from "node:process"
import { stopAll } from "./processes.mjs"

/** The processor time of this process and of its children that have ended, in seconds. Only Linux reports the latter. */
const cpuSeconds = () => {
  if (!existsSync("/proc/self/stat")) return process.cpuUsage().user / 1e6
  const fields = readFileSync("/proc/self/stat", "utf8").replace(/^.*\) /, "").split(" ")
  return fields.slice(11, 15).reduce((sum, ticks) => sum + ticks / 100, 0)
}

/** Runs the chosen parts of a check, or all of them, and prints their verdicts. A failure sets the exit status. */
export const runParts = async (parts, chosen) => {
  const unknown = chosen.filter((name) => !Object.hasOwn(parts, name))
  if (unknown.length > 0) {
    console.error(`there is no part ${unknown[0]}. The parts are: ${Object.keys(parts).join(", ")}`)
    process.exit(2)
  }

  for (const name of chosen.length > 0 ? chosen : Object.keys(parts)) {
    const [begin, used] = [performance.now(), cpuSeconds()]
    const verdict = await parts[name]().then((result) => result?.trim() || "ok", (error) => {
      process.exitCode = 1
      return `FAILED\n${error.message}`
    })
    stopAll()
    const [wall, cpu] = [(performance.now() - begin) / 1000, cpuSeconds() - used].map(Math.round)
    console.log(`${name}, ${wall} s, ${cpu} s of CPU: ${verdict}`)
  }
}
