/** Steps on an open file, whose errors name the file. */
import * as Effect from "effect/Effect"
import { type FileHandle, open } from "node:fs/promises"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import { CheckFailed } from "../../Errors.js"

/** Opens a file for steps that fail with its name, or with the one that the user knows. `mode` is that of a new file. */
export const withFile = <A, E, R>(
  file: string,
  flags: string,
  body: (step: <B>(use: (handle: FileHandle) => Promise<B>) => Effect.Effect<B, CheckFailed>) => Effect.Effect<A, E, R>,
  name = file,
  mode?: number
): Effect.Effect<A, E | CheckFailed, R> => {
  const attempt = <B>(step: () => Promise<B>): Effect.Effect<B, CheckFailed> =>
    Effect.tryPromise({
      try: step,
      catch: (error) => new CheckFailed({ message: `${name}: ${reasonOf(error)}` })
    })
  return Effect.acquireUseRelease(
    attempt(() => open(file, flags, mode)),
    (handle) => body((use) => attempt(() => use(handle))),
    (handle) => Effect.promise(() => handle.close())
  )
}
