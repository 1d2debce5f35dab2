import * as LogLevel from "effect/LogLevel"

export * from "effect/LogLevel"

export const [None, Error, Warning] = ["None", "Error", "Warn"] as const

/** Takes the level of an entry as the adapter of `Logger` gives it. */
export const greaterThanEqual = ({ _tag }, level) =>
  LogLevel.isGreaterThanOrEqualTo(_tag === "Warning" ? Warning : _tag, level)
