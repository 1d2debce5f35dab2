// Opens the data of released versions in the installed edition, with the readers that scripts/released.mjs uses.
import { copyFileSync } from "node:fs"
import { join } from "node:path"
import { openData } from "../../released/openData.mjs"

/** What an application embeds. The other readers belong to the command and to Effect Cluster. */
const readers = ["schemas", "machines", "actors", "services"]

export const releasedData = (application) => {
  // The readers get their Effect from this file. Synod gets the plain one of the application.
  copyFileSync(new URL("readerEffect.mjs", import.meta.url), join(application, "readerEffect.mjs"))
  return openData(application, readers, "./readerEffect.mjs")
}
