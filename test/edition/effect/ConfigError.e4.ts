import { ConfigError } from "effect/Config"

export * from "../../../src/edition/effect/ConfigError.js"

export const isConfigError = (error: unknown) => error instanceof ConfigError
