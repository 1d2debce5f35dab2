// Writes only the command line, into build/command. That takes a fraction of the time of the whole package.
// usage: node scripts/package/command.mjs    scripts/build.mjs runs it.
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { writeCommandLine } from "./commandLine.mjs"
import { bundleName, bundleSource } from "./inspector.mjs"
import { root } from "./manifest.mjs"

const home = join(root, "build", "command")
await writeCommandLine(home)

// in the package, the command takes the inspector from the library
const inspector = join(home, "dist", "modules", `${bundleName}.js`)
mkdirSync(dirname(inspector), { recursive: true })
writeFileSync(inspector, bundleSource())
