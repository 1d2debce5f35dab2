export { getCurrentVersion } from "effect/Version"

export const supportedRange = "~4.2.1"

export const fiberParts: Readonly<Record<string, ReadonlyArray<string>>> = {
  evaluate: ["function"],
  runLoop: ["function"],
  yieldNow: ["function"],
  interruptible: ["boolean"],
  _stack: ["array"],
  _asyncContext: ["undefined", "object"],
  _running: ["boolean"],
  _deferredInterrupt: ["boolean"],
  _interruptedCause: ["undefined", "object"]
}

export const programParts: Readonly<Record<string, ReadonlyArray<string>>> = {}

export const programs = (): ReadonlyArray<object> => []
