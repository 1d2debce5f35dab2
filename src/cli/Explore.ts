/** `synod explore MODEL` serves the state space of a model on loopback, with a page for each state. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Explorer } from "../lab/explorer/Explorer.js"
import { ofActions, ofSystem } from "../lab/explorer/Explorer.js"
import type { Entry, Reader, Request } from "../lab/model/Entry.js"
import * as Entries from "../lab/model/Entry.js"
import * as Durations from "../time/Durations.js"
import { BadInput } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import type { Models } from "./internal/models/modelOptions.js"
import { entryOf, model, parameters } from "./internal/models/modelOptions.js"

const options = {
  model,
  mutant: Options.text("mutant").pipe(Options.optional, Options.withDescription("plant a bug")),
  port: integer("port", { min: 0, max: 65_535 }).pipe(
    Options.withDefault(8_000),
    Options.withDescription("port on 127.0.0.1; 0 takes a free one; defaults to 8000")
  )
}

/** The milliseconds for the search for violating runs, before the first page is served. */
const searchMillis = 4_000

const exploring: Reader<Explorer> = { actions: ofActions, system: ofSystem }

/**
 * Returns the command for these models.
 *
 * @category commands
 */
export const exploreOf = (models: Models) =>
  Command.make(
    "explore",
    "Show the state space of a model in a browser, step by step, with its properties at each state",
    { ...options, parameters: parameters(models) },
    ({ model, mutant, parameters, port }) =>
      Effect.gen(function*() {
        const entry = yield* entryOf(models, model)
        const explorer = yield* build(entry, parameters, Option.getOrUndefined(mutant))
        const { serve } = yield* Effect.promise(() => import("./internal/explore/explorerServer.js"))
        const elapsed = yield* Durations.makeStopwatch
        yield* serve(explorer, port, explorer.violations(() => elapsed() / searchMillis))
      }).pipe(Effect.scoped)
  )

const build = (
  entry: Entry,
  parameters: Request["parameters"],
  mutant: string | undefined
): Effect.Effect<Explorer, BadInput> =>
  Effect.suspend(() => {
    try {
      return Effect.succeed(Entries.build(entry, { parameters, mutant }, exploring))
    } catch (error) {
      if (error instanceof RangeError) return new BadInput({ message: error.message })
      throw error
    }
  })
