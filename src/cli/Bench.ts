/** `synod bench [SUITE...]` runs the benchmarks of a checkout, alternating between this package and its peers. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { existsSync } from "node:fs"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { writeText } from "./internal/output/outputs.js"

const positive = { min: 1, max: 1_000_000_000 }

const options = {
  suites: Options.argument("SUITE").pipe(
    Options.withDescription(
      "a suite that --list shows, such as actor or replicated; defaults to all. " +
        "pages measures and writes all published tables, and headline only those of the overview"
    ),
    Options.repeated
  ),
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
      "number of counted rounds after the warm-ups; defaults to 5, and to 3 for pages and headline"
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
  effect4: Options.boolean("effect4").pipe(
    Options.withDescription(
      "build and measure the edition for Effect 4, which needs Node.js 22: headline, baseline, actor, durable or gateway"
    )
  ),
  resume: Options.boolean("resume").pipe(
    Options.withDescription("skip the cases that have results of this commit and this machine")
  ),
  rewrite: Options.boolean("rewrite").pipe(
    Options.withDescription("write the tables of the pages from benchmarks/results, and measure nothing")
  ),
  json: Options.boolean("json").pipe(
    Options.withDescription("print one JSON object for each comparison, or for each case of --list")
  )
}

/** The exports of benchmarks/run.mjs. It is outside the package, so no compiler checks this type. */
interface Runner {
  readonly bench: (options: object) => Promise<void>
}

const runner = new URL("../../benchmarks/run.mjs", import.meta.url)

/**
 * The command.
 *
 * @category commands
 */
export const benchCommand = Command.make(
  "bench",
  "Compare the speed of this package with its peers, in a checkout of the repository",
  options,
  (given) =>
    Effect.gen(function*() {
      const operations = Option.getOrUndefined(given.operations)
      const rounds = Option.getOrUndefined(given.rounds)
      if (!existsSync(runner)) {
        return yield* new BadInput({
          message: "bench runs from a checkout of the repository: the published package has only the results, in " +
            "benchmarks/README.md. In a checkout, begin with `npm run synod -- bench --list`"
        })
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

/** An unknown name is bad usage. Every other error is a failed run. */
const failure = (error: Error): BadInput | CheckFailed =>
  error.name === "UnknownName"
    ? new BadInput({ message: error.message })
    : new CheckFailed({ message: `bench: ${error.message}` })
