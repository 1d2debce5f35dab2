import { ConfigError } from "effect/Config"

export * from "../../src/old/ConfigError.js"

export const isConfigError = (error: unknown) => error instanceof ConfigError
