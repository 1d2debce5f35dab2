export * from "effect/LogLevel"

export const Error = "Error"
export const None = "None"
