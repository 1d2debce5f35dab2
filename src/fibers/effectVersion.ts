/**
 * Refuses a version of Effect whose fibers are built differently from what Synod uses. Without this check such a
 * version fails later, in the middle of a message.
 */
import * as Effect from "effect/Effect"
import {
  fiberParts,
  generatorFrame,
  generatorParts,
  getCurrentVersion,
  installCommand,
  programParts,
  programs
} from "./effectParts.js"

const kindOf = (value: unknown): string => value === null ? "null" : Array.isArray(value) ? "array" : typeof value

const missing = (value: object, parts: Readonly<Record<string, ReadonlyArray<string>>>): ReadonlyArray<string> =>
  Object.entries(parts).filter(([name, kinds]) => !(name in value && kinds.includes(kindOf(Reflect.get(value, name)))))
    .map(([name]) => name)

/** Throws an error that names a tested version if a part of one of these objects is missing. */
export const assertSupported = (fiber: object, programs: ReadonlyArray<object>, frame = generatorFrame()): void => {
  const absent = [
    ...missing(fiber, fiberParts),
    ...programs.flatMap((program) => missing(program, programParts)),
    ...missing(frame, generatorParts)
  ]
  if (absent.length === 0) return
  throw new Error(
    `synod cannot run on effect ${getCurrentVersion()}, which lacks ${absent.join(", ")}. ` +
      `Install a tested version: ${installCommand}`
  )
}

/** Checks the installed version. */
export const assertInstalled = (): void =>
  Effect.runSync(
    Effect.withFiber((fiber) => Effect.sync(() => assertSupported(fiber, programs())))
  )
