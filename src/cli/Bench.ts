/**
 * `synod bench FILE` measures the user's benchmark. Without a file, a checkout runs its suites, which alternate between
 * this package and its peers, and an installed package measures its own services.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { existsSync } from "node:fs"
import { benchFiles, fileOptions } from "./BenchFiles.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { exampleFile } from "./internal/models/examples.js"
import { moduleIn } from "./internal/models/userModule.js"
import { writeText } from "./internal/output/outputs.js"

const positive = { min: 1, max: 1_000_000_000 }

const options = {
  suites: Options.argument("FILE|SUITE").pipe(
    Options.withDescription(
      "a file that exports Benchmark.make({ ... }). Without one, the installed package measures its own services. " +
        "In a checkout: a suite that --list shows, such as actor or replicated; defaults to all. " +
        "pages measures and writes all published tables, and headline only those of the overview"
    ),
    Options.repeated
  ),
  ...fileOptions,
  list: Options.boolean("list").pipe(
    Options.withDescription("show the suites with their cases and peers, and measure nothing")
  ),
  against: Options.text("against").pipe(
    Options.repeated,
    Options.withDescription("measure only this peer and the floors; can be repeated")
  ),
  cases: Options.text("case").pipe(
    Options.repeated,
    Options.withDescription("measure only cases whose name contains this text; can be repeated")
  ),
  rounds: integer("rounds", positive).pipe(
    Options.withDescription(
      "number of counted rounds after the warm-ups; for suites it defaults to 5, and to 3 for pages and headline"
    ),
    Options.optional
  ),
  operations: integer("operations", positive).pipe(
    Options.withDescription(
      "number of operations in a round, or of keys for cases that write new ones; defaults to that of each case"
    ),
    Options.optional
  ),
  quick: Options.boolean("quick").pipe(
    Options.withDescription("run few operations, only to see that everything works")
  ),
  resume: Options.boolean("resume").pipe(
    Options.withDescription("skip the cases that have results of this commit and this machine")
  ),
  rewrite: Options.boolean("rewrite").pipe(
    Options.withDescription("write the tables of the pages from benchmarks/results, and measure nothing")
  ),
  json: Options.boolean("json").pipe(
    Options.withDescription("print one JSON object for each benchmark or comparison, or for each case of --list")
  )
}

/** The exports of benchmarks/run.mjs. It is outside the package, so no compiler checks this type. */
interface Runner {
  readonly bench: (options: object) => Promise<void>
}

const runner = new URL("../../benchmarks/run.mjs", import.meta.url)

const services = ["consensus", "lock", "commit", "sort", "search"]

const exampleOf = (service: string) => exampleFile(`benchmarks/${service}.ts`)

/**
 * The command.
 *
 * @category commands
 */
export const benchCommand = Command.make(
  "bench",
  "Measure a benchmark of your own, or compare this package with its peers in a checkout",
  options,
  (given) =>
    Effect.gen(function*() {
      const operations = Option.getOrUndefined(given.operations)
      const rounds = Option.getOrUndefined(given.rounds)
      const file = moduleIn(given.suites)
      const ofSuites = suiteFlagIn(given)
      if (file !== undefined) {
        const stray = ofSuites ?? given.suites.toSpliced(given.suites.indexOf(file), 1)[0]
        if (stray === undefined) return yield* benchFiles([file], { ...given, rounds })
        return yield* new BadInput({ message: `bench measures the file ${file} alone: remove ${stray}` })
      }
      if (!existsSync(runner)) {
        const stray = ofSuites ?? given.suites[0]
        const brief = { ...given, rounds: rounds ?? 1, duration: given.duration ?? 3_000 }
        if (stray === undefined) return yield* benchFiles(services.map(exampleOf), brief)
        return yield* new BadInput({
          message:
            `${stray}: the suites run only in a checkout of the repository, and benchmarks/README.md has their ` +
            "results. Name a file such as ./mine.ts, or nothing to measure the services of Synod"
        })
      }
      const ofFiles = Object.entries(given).find(([name, value]) => name in fileOptions && value !== undefined)
      if (ofFiles !== undefined) {
        return yield* new BadInput({ message: `--${ofFiles[0]} needs a file, such as examples/benchmarks/lock.ts` })
      }
      yield* Effect.tryPromise({
        try: async () => {
          const { bench } = (await import(runner.href)) as Runner
          const write = (file: string, text: string) => Effect.runPromise(writeText({ option: "results", file }, text))
          await bench({ ...given, operations, rounds, write })
        },
        catch: (error) => failure(error instanceof Error ? error : new Error(String(error)))
      })
    })
)

/** Returns an option that was given, and that only the suites take. */
const suiteFlagIn = (given: Options.Values<typeof options>): string | undefined => {
  const { list, quick, resume, rewrite } = given
  const isGiven = {
    list,
    quick,
    resume,
    rewrite,
    against: given.against.length > 0,
    case: given.cases.length > 0,
    operations: Option.isSome(given.operations)
  }
  const found = Object.entries(isGiven).find(([, isOn]) => isOn)
  return found && `--${found[0]}`
}

/** An unknown name is bad usage. Every other error is a failed run. */
const failure = (error: Error): BadInput | CheckFailed =>
  error.name === "UnknownName"
    ? new BadInput({ message: error.message })
    : new CheckFailed({ message: `bench: ${error.message}` })
