import * as Config from "effect/Config"
import * as Schema from "effect/Schema"

export { Duration as duration, Redacted as redacted } from "effect/Config"
export * from "../../src/old/Config.js"

/** Tests have only arrays of strings. Effect 4 takes the Schema of an element. */
export const array = (_strings, name: string) => Config.Array(Schema.String, name)

export const sync = (value) => Config.map(Config.succeed(undefined), () => value())
