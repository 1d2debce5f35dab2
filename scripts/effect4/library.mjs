// Writes the library and the command for Effect 4 into effect4/build/dist, from the staged source and without types.
import { existsSync, rmSync, statSync } from "node:fs"
import { join } from "node:path"
import { filesIn } from "../package/effect3.mjs"
import { writeLibrary } from "../package/library.mjs"
import { root } from "../package/manifest.mjs"
import { modules } from "./manifest.mjs"
import { staged, write } from "./stage.mjs"

/** This file is written when the library in dist is complete. */
const stamp = join(staged, "build", "library.stamp")

const changedAt = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0

/** Whether a file is newer than the staged source and the scripts of the build. */
export const isFresh = (file) =>
  ["effect4/build/src", "scripts/package", "scripts/effect4"].flatMap(filesIn)
    .every((input) => changedAt(join(root, input)) < changedAt(file))

/** Returns the imports of other packages. */
export const writeCode = async () => {
  rmSync(stamp, { force: true })
  const imports = await writeLibrary(staged, modules(), 4)
  write("build/library.stamp", "")
  return imports
}

/** Replaces dist, unless it is current. */
export const ensureCode = async () => {
  if (isFresh(stamp) && existsSync(join(staged, "dist", "internal", "edition.js"))) return
  rmSync(join(staged, "dist"), { recursive: true, force: true })
  await writeCode()
}
