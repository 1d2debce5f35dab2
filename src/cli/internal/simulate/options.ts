/** The options that all simulations share. */
import * as Effect from "effect/Effect"
import { strategies } from "../../../lab/simulation/Faults.js"
import { BadInput } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import { choice, integer } from "../arguments/options.js"

export const workersOption = integer("workers", { min: 1, max: 64 }).pipe(
  Options.withDefault(1),
  Options.withDescription("number of threads, 1 to 64; it does not change the result; defaults to 1")
)

export const strategyOption = choice("strategy", strategies).pipe(
  Options.withDefault("wide" as const),
  Options.withDescription("how a seed chooses its faults; defaults to wide, which includes the others")
)

export const coverageOption = Options.boolean("coverage").pipe(
  Options.withDescription("also print what the seeds have covered")
)

export const seedRange = (text: string): Effect.Effect<readonly [number, number], BadInput> => {
  const match = /^(\d{1,15})(?:\.\.(\d{1,15}))?$/.exec(text)
  const from = Number(match?.[1])
  const to = Number(match?.[2] ?? match?.[1])
  return match === null || to < from || to - from >= 10_000_000
    ? new BadInput({ message: `--seeds expects A..B with A <= B, got ${JSON.stringify(text)}` })
    : Effect.succeed([from, to])
}
