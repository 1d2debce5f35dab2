// Prints the help of several commands, each followed by a form feed. They share one process, because loading the command
// line takes far longer than printing a help.
// usage: node scripts/released/helps.mjs MAIN COMMAND...
import { once } from "node:events"
import process from "node:process"
import { pathToFileURL } from "node:url"

const [main, ...commands] = process.argv.slice(2)

// each run adds its own listeners
for (const emitter of [process, process.stdout, process.stderr]) emitter.setMaxListeners(0)

for (const [i, command] of commands.entries()) {
  process.argv = [process.execPath, main, ...command.split(" "), "--help"]
  await import(`${pathToFileURL(main).href}?${i}`)
  await once(process, "beforeExit")
  if (process.exitCode !== 0) throw new Error(`synod ${command} --help has ended with ${process.exitCode}`)
  process.stdout.write("\f")
  // Node.js emits `beforeExit` again only if its event loop has had work since
  await new Promise(setImmediate)
}
