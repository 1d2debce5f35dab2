/**
 * Layers whose options come from Effect's Config.
 *
 * @internal
 */
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as OldConfigError from "../../old/ConfigError.js"

/** `Config.unwrap` of Effect 3 throws for an object without keys, which means that all options have their defaults. */
const valuesOf = <O>(options: Config.Wrap<O>): Config.Config<O> =>
  Object.keys(options).length === 0 ? Config.succeed(options as O) : Config.unwrap(options)

/**
 * Reads the options and builds the layer. If the layer refuses an option with a `RangeError`, the error is a
 * `ConfigError`, because the configuration is wrong and not the program.
 */
export const configured = <O, A, E, R>(
  options: Config.Wrap<O>,
  layer: (options: O) => Layer.Layer<A, E, R>
): Layer.Layer<A, E | Config.ConfigError, R> =>
  Layer.unwrap(Effect.flatMap(valuesOf(options), (values) =>
    Effect.try({
      try: () => layer(values),
      catch: (error) => {
        if (error instanceof RangeError) return OldConfigError.InvalidData([], error.message)
        throw error
      }
    })))
