/**
 * Refuses a version of Effect whose fibers are built differently from what `fiber.ts` uses. Without this check such a
 * version fails later, in the middle of a message.
 */
import * as Effect from "effect/Effect"
import { getCurrentVersion } from "effect/ModuleVersion"
import * as Scope from "effect/Scope"

/** The versions of Effect that the tests run with; the same range as in `peerDependencies`. */
export const supportedRange = "~3.22.4"

/** The private parts of a running fiber that `fiber.ts` uses. `null` is the value of a part that is not in use. */
const fiberParts: Readonly<Record<string, ReadonlyArray<string>>> = {
  start: ["function"],
  resume: ["function"],
  setFiberRef: ["function"],
  isInterrupted: ["function"],
  currentContext: ["object"],
  currentScheduler: ["object"],
  currentSupervisor: ["object"],
  _fiberRefs: ["object"],
  _asyncInterruptor: ["null", "function"],
  _observers: ["array"],
  _stack: ["array"]
}

/** The private parts of the programs that `fiber.ts` builds or runs by hand. */
const programParts: Readonly<Record<string, ReadonlyArray<string>>> = { effect_instruction_i0: ["function"] }

const kindOf = (value: unknown): string => value === null ? "null" : Array.isArray(value) ? "array" : typeof value

const missing = (value: object, parts: Readonly<Record<string, ReadonlyArray<string>>>): ReadonlyArray<string> =>
  Object.entries(parts).filter(([name, kinds]) => !kinds.includes(kindOf(Reflect.get(value, name)))).map(([name]) =>
    name
  )

/** Throws an error that names the supported range if a part of this fiber or of these programs is missing. */
export const assertSupported = (fiber: object, programs: ReadonlyArray<object>): void => {
  const absent = [...missing(fiber, fiberParts), ...programs.flatMap((program) => missing(program, programParts))]
  if (absent.length === 0) return
  throw new Error(
    `synod supports effect ${supportedRange}. This is effect ${getCurrentVersion()}, which lacks ${
      absent.join(", ")
    }. ` +
      `Install a supported version: npm install "effect@${supportedRange}"`
  )
}

/** Checks the installed version. */
export const assertInstalled = (): void =>
  Effect.runSync(
    Effect.withFiberRuntime((fiber) =>
      Effect.sync(() => assertSupported(fiber, [Effect.sync(() => undefined), Scope.make()]))
    )
  )
