/** The temporary folders of the demos. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import { BadInput } from "../../Errors.js"

/** Makes a folder that outlasts the command. */
export const lastingFolder = (name: string): Effect.Effect<string, BadInput> =>
  Effect.tryPromise({
    try: () => mkdtemp(join(tmpdir(), `synod-${name}-`)),
    catch: (error) => new BadInput({ message: `a temporary folder in ${tmpdir()}: ${reasonOf(error)}` })
  })

/** Makes a folder that is deleted when the Scope closes. */
export const scopedFolder = (name: string): Effect.Effect<string, BadInput, Scope> =>
  Effect.acquireRelease(
    lastingFolder(name),
    (folder) => Effect.promise(() => rm(folder, { recursive: true, force: true }))
  )
