/**
 * Layers whose options come from Effect's Config.
 *
 * @internal
 */
import * as Config from "effect/Config"
import { SourceError } from "effect/ConfigProvider"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

/**
 * Reads the options and builds the layer. If the layer refuses an option with a `RangeError`, the error is a
 * `ConfigError`, because the configuration is wrong and not the program.
 */
export const configured = <O, A, E, R>(
  options: Config.Wrap<O>,
  layer: (options: O) => Layer.Layer<A, E, R>
): Layer.Layer<A, E | Config.ConfigError, R> =>
  Layer.unwrap(Effect.flatMap(Config.unwrap(options), (values) =>
    Effect.try({
      try: () => layer(values),
      catch: (error) => {
        if (error instanceof RangeError) return new Config.ConfigError(new SourceError({ message: error.message }))
        throw error
      }
    })))
