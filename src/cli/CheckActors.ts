/** `synod check FILE` for a file that exports an `ActorCheck`. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import process from "node:process"
import { shellWord } from "../cluster/input/shellWord.js"
import { reasonOf } from "../cluster/input/systemErrors.js"
import { type Portable, runner } from "../lab/applications/internal/portable.js"
import * as Durations from "../time/Durations.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { checkOutput, isStandardOutput, writeText } from "./internal/output/outputs.js"
import { printJson, printLine, printNote, withLogsAsNotes } from "./Output.js"

const limit = (name: string, min: number, max: number, description: string) =>
  integer(name, { min, max }).pipe(
    Options.optional,
    Options.map(Option.getOrUndefined),
    Options.withDescription(`${description}; defaults to that of the check`)
  )

const options = {
  file: Options.argument("FILE").pipe(Options.withDescription("a file that exports ActorCheck.make({ ... })")),
  maxFaults: limit("max-faults", 0, 100, "maximum number of faults in one run"),
  maxStates: limit("max-states", 1, 1_000_000_000, "maximum number of distinct states"),
  budget: limit("budget", 1, 86_400_000, "time limit in milliseconds"),
  trace: Options.text("trace").pipe(
    Options.optional,
    Options.map(Option.getOrUndefined),
    Options.withDescription("write the counterexample to this .html file")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/**
 * Returns the command for this check. No signal has a listener during the search, so Ctrl-C ends it at once.
 *
 * @category commands
 */
export const checkActorsOf = (check: Portable, words: ReadonlyArray<string>) =>
  Command.make(
    "check",
    "Run durable actors in each order of events, and check claims about them",
    options,
    (given) =>
      Effect.gen(function*() {
        const { budget: timeout = check.timeout, file, maxFaults = check.maxFaults, maxStates = check.maxStates } =
          given
        const page = given.trace === undefined ? undefined : { option: "--trace", file: given.trace }
        if (page !== undefined && !/\.html$/i.test(page.file) && !isStandardOutput(page.file)) {
          return yield* new BadInput({ message: "--trace: a check of actors writes a page, so name a .html file" })
        }
        if (page !== undefined) yield* checkOutput(page)
        const elapsed = yield* Durations.makeStopwatch
        const before = process.cpuUsage()
        const { report, toHtml } = yield* Effect.tryPromise({
          try: () => withLogsAsNotes(() => check[runner]({ ...check, maxFaults, maxStates, timeout })),
          catch: (error) => new BadInput({ message: `${file}: ${reasonOf(error)}` })
        })
        const { system, user } = process.cpuUsage(before)
        const cost = { elapsedMillis: Math.round(elapsed()), cpuMillis: Math.round((user + system) / 1000) }
        if (given.json) printJson({ ...report, ...cost })
        else printLine(report.text)
        if (page !== undefined) {
          if (toHtml === undefined) printNote(`synod: there is no counterexample, so ${page.file} was not written`)
          else yield* writeText(page, toHtml(file))
        }
        if (report.verdict === "holds") return
        const again = `synod check ${words.map(shellWord).join(" ")}`
        return yield* new CheckFailed({ message: `the verdict is ${report.verdict}; again: ${again}` })
      })
  )
