// Checks the installed edition against the releases, as scripts/released.mjs does on Effect 3: their data open, and the
// code of the released manual compiles and runs.
import { copyFileSync } from "node:fs"
import { join } from "node:path"
import { compileManual, runManual } from "../../released/manual.mjs"
import { openData } from "../../released/openData.mjs"

/** What an application embeds. The other readers belong to the command and to Effect Cluster. */
const readers = ["schemas", "machines", "actors", "services"]

export const released = async (application) => {
  // The readers get their Effect from this file. Synod gets the plain one of the application.
  copyFileSync(new URL("readerEffect.mjs", import.meta.url), join(application, "readerEffect.mjs"))
  return [
    await openData(application, readers, "./readerEffect.mjs"),
    await compileManual(application, 4, ["plain", "strictest"]),
    await runManual(application, 4)
  ].join("\n")
}
