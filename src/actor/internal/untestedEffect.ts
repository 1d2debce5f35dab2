/**
 * The check of a minor version of Effect that Synod was not tested with. It precedes the opening of a real folder,
 * database or port. A simulation must not reach it, because it waits for an import.
 */
import * as Effect from "effect/Effect"
import { getCurrentVersion, installCommand, testedMinor } from "../../fibers/effectParts.js"

/** Makes a check that calls `findDifferences` at most once, and never on the tested minor version. */
export const makeCheck = (
  version: string,
  findDifferences: () => Promise<ReadonlyArray<string>>
): Effect.Effect<void> => {
  if (version.startsWith(`${testedMinor}.`)) return Effect.void

  let found: Promise<ReadonlyArray<string>> | undefined
  let isLogged = false
  const find = () => found ??= findDifferences().catch((error) => [`the check itself, which failed with ${error}`])

  return Effect.flatMap(Effect.promise(find), (differences) => {
    if (differences.length > 0) return Effect.die(refusal(version, differences))
    if (isLogged) return Effect.void
    isLogged = true
    return Effect.logInfo(
      `synod: effect ${version} has passed the compatibility check. This release was tested with effect ${testedMinor}`
    )
  })
}

const refusal = (version: string, differences: ReadonlyArray<string>): Error =>
  new Error(
    `synod opens no data with effect ${version}, which differs from the tested effect ${testedMinor} in ` +
      `${differences.join("; ")}. Upgrade synod, or move all packages of Effect to a tested version: ${installCommand}`
  )

/** Refuses a version of Effect on which Synod would not read or write its data as it was tested to. */
export const checkUntestedEffect: Effect.Effect<void> = makeCheck(
  getCurrentVersion(),
  () => import("./knownAnswers.js").then(({ findDifferences }) => findDifferences())
)
