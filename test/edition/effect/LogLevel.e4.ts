export * from "effect/LogLevel"

export const [None, Error, Warning] = ["None", "Error", "Warn"] as const
