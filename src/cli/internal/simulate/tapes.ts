/** Recorded runs as files. An invalid tape is refused with one line that names the file and the place. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { join } from "node:path"
import { nameOf, readText } from "../../../cluster/input/files.js"
import { printedCommand } from "../../../cluster/input/printedCommand.js"
import { TapeMismatch } from "../../../core/Tape.js"
import { MalformedTape } from "../../../core/TapeJson.js"
import type * as Catalog from "../../../lab/catalogue/scenarios/Catalog.js"
import * as Recording from "../../../lab/simulation/Recording.js"
import { BadInput } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import { scenariosFor } from "../models/scenarioOptions.js"

/** A recording with its scenario. */
export interface Opened {
  readonly recording: Recording.Recording
  readonly scenario: Catalog.Opened
}

/** The option that names the user's module for a tape of it. A tape names no file, because it can come from anyone. */
export const model = Options.text("model").pipe(
  Options.optional,
  Options.withDescription("file with the scenario or model of the tape, if it is your own")
)

/** Reads a tape. Its scenario is in the catalogue, or in the module `own`. */
export const open = (file: string, own: Option.Option<string>): Effect.Effect<Opened, BadInput> =>
  Effect.gen(function*() {
    const recording = Recording.decode(yield* readText(file))
    if (recording instanceof MalformedTape) {
      return yield* new BadInput({ message: `${nameOf(file)}: ${recording.message}` })
    }
    const refuse = (reason: string) => new BadInput({ message: `${nameOf(file)}: ${reason}` })
    const { entries } = yield* scenariosFor(Option.toArray(own))
    const name = Option.getOrElse(own, () => recording.scenario)
    if (!Object.hasOwn(entries, name)) {
      return yield* refuse(
        `scenario: unknown name ${JSON.stringify(name)}; if it is in a file of your own, name it with --model`
      )
    }
    const scenario = entries[name]!.open(recording.parameters)
    if (typeof scenario === "string") return yield* refuse(scenario)
    if (scenario.name !== recording.scenario) {
      return yield* refuse(`is a run of ${JSON.stringify(recording.scenario)}, and ${name} has ${scenario.name}`)
    }
    return { recording, scenario }
  })

/** Runs a tape. If the program asks for choices that the tape does not have, the tape is refused with the place. */
export const playing = <A>(file: string, run: () => A): Effect.Effect<A, BadInput> =>
  Effect.suspend(() => {
    try {
      return Effect.succeed(run())
    } catch (error) {
      if (error instanceof TapeMismatch) return new BadInput({ message: `${nameOf(file)}: ${error.message}` })
      if (error instanceof RangeError) return new BadInput({ message: `${nameOf(file)}: ${error.message}` })
      throw error
    }
  })

/** Returns the file for a recording. */
export const fileFor = (
  folder: string,
  { outcome, scenario, seed, strategy = "random" }: Recording.Recording
): string => join(folder, `${scenario}-${seed}-${strategy}-${outcome.traceHash}.json`)

/** Returns the command that repeats a tape. */
export const replayLine = (file: string, { strategy = "random" }: Recording.Recording, own?: string): string =>
  printedCommand("synod replay", [file], { strategy, model: own })
