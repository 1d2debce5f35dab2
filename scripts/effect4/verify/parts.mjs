import process from "node:process"
import { stopAll } from "./processes.mjs"

/** Runs the chosen parts of a check, or all of them, and prints their verdicts. A failure sets the exit status. */
export const runParts = async (parts, chosen) => {
  const unknown = chosen.filter((name) => !Object.hasOwn(parts, name))
  if (unknown.length > 0) {
    console.error(`there is no part ${unknown[0]}. The parts are: ${Object.keys(parts).join(", ")}`)
    process.exit(2)
  }

  for (const name of chosen.length > 0 ? chosen : Object.keys(parts)) {
    const begin = performance.now()
    const verdict = await parts[name]().then((result) => result?.trim() || "ok", (error) => {
      process.exitCode = 1
      return `FAILED\n${error.message}`
    })
    stopAll()
    console.log(`${name}, ${Math.round((performance.now() - begin) / 1000)} s: ${verdict}`)
  }
}
