/** `synod replay TAPE` repeats a recorded run. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { toHtml } from "../lab/explorer/Html.js"
import * as SimulationTrace from "../lab/explorer/SimulationTrace.js"
import { strategies } from "../lab/simulation/Faults.js"
import * as Simulation from "../lab/simulation/Simulation.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { choice } from "./internal/arguments/options.js"
import { writeText } from "./internal/output/outputs.js"
import { describeLies } from "./internal/simulate/lies.js"
import { model, open, playing } from "./internal/simulate/tapes.js"
import { testCase } from "./internal/simulate/testCase.js"
import { printJson, printLine } from "./Output.js"

const options = {
  tape: Options.argument("TAPE").pipe(Options.withDescription("tape that simulate or shrink has written")),
  test: Options.text("test").pipe(
    Options.optional,
    Options.withDescription("write a vitest test that repeats the failure")
  ),
  html: Options.text("html").pipe(
    Options.optional,
    Options.withDescription(
      "write the last 200 steps of the run as a page with messages, crashes and partitions"
    )
  ),
  expect: choice("expect", ["fails", "holds"]).pipe(
    Options.withDefault("fails" as const),
    Options.withDescription("what the test expects of the property; defaults to fails")
  ),
  model,
  strategy: choice("strategy", strategies).pipe(
    Options.optional,
    Options.withDescription("refuse a tape that another strategy has made")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/**
 * The command.
 *
 * @category commands
 */
export const replay = Command.make(
  "replay",
  "Repeat a recorded failure exactly",
  options,
  (given) =>
    Effect.gen(function*() {
      const { recording, scenario } = yield* open(given.tape, given.model)
      const { outcome, parameters, seed, strategy = "random" } = recording
      if (Option.isSome(given.strategy) && given.strategy.value !== strategy) {
        return yield* new BadInput({ message: `--strategy: ${given.tape} is a run of the strategy ${strategy}` })
      }
      const { report, trace } = yield* playing(given.tape, () =>
        Option.isSome(given.html)
          ? scenario.use((one) => SimulationTrace.make(one, recording))
          : { report: scenario.use((one) => Simulation.replay(one, recording)), trace: undefined })
      if (Option.isSome(given.html) && trace !== undefined) {
        yield* writeText({ option: "--html", file: given.html.value, makesFolders: true }, toHtml(trace))
      }
      const [violation] = report.violations
      const isSameRun = report.traceHash === outcome.traceHash && report.events === outcome.events
      if (Option.isSome(given.test)) {
        if (Option.isSome(given.model)) {
          return yield* new BadInput({
            message: "--test works only for protocols of the catalogue, and without --model"
          })
        }
        const property = violation?.property ?? outcome.violations[0]?.property
        if (property === undefined) {
          return yield* new BadInput({
            message: `${given.tape}: the run violates no property, so there is nothing to test`
          })
        }
        yield* writeText(
          { option: "--test", file: given.test.value, makesFolders: true },
          testCase(recording, property, given.expect)
        )
      }
      const { events, operations, traceHash, violations, virtualMillis } = report
      const lies = describeLies(report.liars)
      if (given.json) {
        printJson({
          protocol: recording.scenario,
          parameters,
          seed,
          strategy,
          events,
          operations,
          virtualMillis,
          violations,
          ...(lies.length === 0 ? {} : { lies }),
          traceHash,
          isSameRun,
          ...(Option.isSome(given.test) ? { test: given.test.value } : {}),
          ...(Option.isSome(given.html) ? { html: given.html.value } : {})
        })
      } else {
        printLine(
          `seed ${seed} of the strategy ${strategy}: ${events} events, ${virtualMillis} virtual ms, trace ${traceHash}`
        )
        for (const { atMillis, detail, property } of violations) {
          const [summary, ...why] = detail.split("\n")
          printLine(`${property} is violated at ${atMillis} ms: ${summary}`)
          for (const line of why) printLine(`  ${line}`)
        }
        for (const line of lies) printLine(`  ${line}`)
        if (violation === undefined) printLine("every property held")
        if (!isSameRun) printLine(`not the recorded run: its trace was ${outcome.traceHash}, ${outcome.events} events`)
        for (const file of [given.test, given.html]) if (Option.isSome(file)) printLine(`wrote ${file.value}`)
      }
      if (violation !== undefined) {
        return yield* new CheckFailed({ message: `${violation.property} is violated at ${violation.atMillis} ms` })
      }
    })
)
