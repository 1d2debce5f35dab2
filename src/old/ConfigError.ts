import { ConfigError } from "effect/Config"
import { SourceError } from "effect/ConfigProvider"

export { ConfigError } from "effect/Config"

export const InvalidData = (_path: ReadonlyArray<string>, message: string): ConfigError =>
  new ConfigError(new SourceError({ message }))
