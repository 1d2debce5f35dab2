// `npm run synod -- ARGUMENTS` runs the command line of this checkout. It builds first if src has changed.
// The command runs in this process, so that it receives signals and sets the exit status itself.
import { existsSync } from "node:fs"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { ensureBuilt, main } from "./build.mjs"

if (!ensureBuilt()) {
  console.error("synod: the build failed, see above")
  process.exitCode = 2
} else if (!existsSync(main)) {
  console.error(`synod: the build has no ${main}`)
  process.exitCode = 2
} else {
  process.argv[1] = main
  await import(pathToFileURL(main).href)
}
