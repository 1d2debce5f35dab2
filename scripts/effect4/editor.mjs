// Lets an editor resolve the imports of examples/ to Effect 4 and Synod's edition for it: npm run example:types
// examples/tsconfig.json has the paths. The scheduler is a project of its own, so it gets links in its node_modules.
import { mkdirSync, rmSync, symlinkSync } from "node:fs"
import { dirname, join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { root } from "../package/manifest.mjs"
import { edition } from "./manifest.mjs"
import { ensureTypes } from "./pack.mjs"
import { home, install, readJson, stage, staged, writeManifest } from "./stage.mjs"

/** Gives a project links to a folder of Synod, and to the packages that the package.json in `tools` names. */
export const linkPackages = (project, tools, synod) => {
  const names = Object.keys(readJson(join(tools, "package.json")).devDependencies)
  for (const name of ["synod", ...names]) {
    const link = join(project, "node_modules", name)
    rmSync(link, { recursive: true, force: true })
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(name === "synod" ? synod : join(tools, "node_modules", name), link, "junction")
  }
}

/** Installs Effect 4, and writes the declarations of the edition into effect4/build. */
export const prepareTypes = async () => {
  install()
  stage()
  writeManifest(edition)
  await ensureTypes()
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await prepareTypes()
  linkPackages(join(root, "examples", "scheduler"), home, staged)
}
