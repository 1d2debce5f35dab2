/** The data folder of a member of `synod node`. */
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { BadInput } from "../../Errors.js"

/** A restore writes the data here first. It removes this folder when the data are complete. */
export const unfinished = "restore.tmp"

/** Refuses a folder into which a restore was interrupted. A node would start there without the data of the backup. */
export const refuseUnfinished = (data: string): Effect.Effect<void, BadInput> =>
  Effect.suspend(() =>
    existsSync(join(data, unfinished))
      ? new BadInput({ message: `${data}: a restore has not finished; repeat \`synod admin restore\`` })
      : Effect.void
  )
