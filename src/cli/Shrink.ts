/** `synod shrink TAPE` finds a smaller form of a recorded failure, and writes it next to the tape. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import process from "node:process"
import { isStandardInput } from "../cluster/input/files.js"
import * as Recording from "../lab/simulation/Recording.js"
import type { Size } from "../lab/simulation/Shrink.js"
import * as Shrink from "../lab/simulation/Shrink.js"
import * as Durations from "../time/Durations.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { writeText } from "./internal/output/outputs.js"
import { describeBeyond } from "./internal/simulate/failure.js"
import { model, open, playing, replayLine } from "./internal/simulate/tapes.js"
import { printJson, printLine, status } from "./Output.js"

const options = {
  tape: Options.argument("TAPE").pipe(Options.withDescription("tape of a failed run that simulate has written")),
  out: Options.text("out").pipe(
    Options.optional,
    Options.withDescription(
      "file for the result; defaults to TAPE with .small before its extension, or to standard output if TAPE is -"
    )
  ),
  runs: integer("runs", { min: 1, max: 1_000_000 }).pipe(
    Options.withDefault(2_000),
    Options.withDescription("maximum number of runs; defaults to 2000")
  ),
  budget: integer("budget", { min: 1, max: 86_400_000 }).pipe(
    Options.withDefault(60_000),
    Options.withDescription("time limit in milliseconds; defaults to 60000")
  ),
  model,
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/**
 * The command.
 *
 * @category commands
 */
export const shrink = Command.make(
  "shrink",
  "Find a smaller form of a recorded failure that violates the same property",
  options,
  (given) =>
    Effect.gen(function*() {
      const { recording, scenario } = yield* open(given.tape, given.model)
      const out = Option.getOrElse(
        given.out,
        () => isStandardInput(given.tape) ? "-" : `${given.tape.replace(/\.json$/, "")}.small.json`
      )
      const elapsed = yield* Durations.makeStopwatch
      const cpuBefore = process.cpuUsage()
      const line = status()
      const shrunk = yield* Effect.ensuring(
        playing(given.tape, () =>
          scenario.use((one) =>
            Shrink.shrink(one, recording, {
              maxRuns: given.runs,
              isInterrupted: () => elapsed() > given.budget,
              onProgress: (size, runs) => line.show(`${runs} runs: ${say(size)}`)
            })
          )),
        Effect.sync(line.done)
      )
      const cpu = process.cpuUsage(cpuBefore)
      yield* writeText({ option: "--out", file: out, makesFolders: true }, Recording.encode(shrunk.recording))
      const { after, before, beyond, isLocalMinimum, property, runs } = shrunk
      if (given.json) {
        printJson({
          property,
          before,
          after,
          runs,
          isLocalMinimum,
          beyondModel: beyond,
          cpuMillis: Math.round((cpu.user + cpu.system) / 1000),
          tape: out,
          replay: replayLine(out, recording, Option.getOrUndefined(given.model))
        })
      } else {
        printLine(`${property}: ${say(before)}`)
        printLine(
          `after ${runs} runs: ${say(after)}${
            isLocalMinimum ? "" : "; the limit was reached, so a smaller form may exist"
          }`
        )
        if (beyond.length > 0) printLine(describeBeyond(beyond))
        printLine(replayLine(out, recording, Option.getOrUndefined(given.model)))
      }
    })
)

const say = ({ decisions, events, kinds, virtualMillis }: Size): string =>
  `${events} events, ${decisions} choices that are not benign, ${kinds} kinds of fault, ${virtualMillis} virtual ms`
