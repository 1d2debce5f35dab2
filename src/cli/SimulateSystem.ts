/** `synod simulate system` runs the production layers under faults, with a configuration that each seed draws. */
import * as Effect from "effect/Effect"
import process from "node:process"
import { type Outcome, runRange } from "../swarm/run.js"
import { type Report, Summary } from "../swarm/Summary.js"
import { CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { stopSignal } from "./internal/process/signals.js"
import { seedRange, seedsOption, workersOption } from "./internal/simulate/options.js"
import { runInOrder, startWorker } from "./internal/simulate/pool.js"
import { printJson, printLine, printNote, progress } from "./Output.js"

const options = {
  system: Options.argument("system").pipe(Options.withDescription("the word system")),
  seeds: seedsOption,
  workers: workersOption,
  trace: Options.boolean("trace").pipe(
    Options.withDescription("print the configuration, the faults, the commands and the log messages of each run")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/**
 * The command.
 *
 * @category commands
 */
export const simulateSystem = Command.make(
  "simulate",
  "Run the production layers in virtual time under faults, with features and thresholds that each seed draws",
  options,
  ({ json, seeds, trace, workers }) =>
    Effect.gen(function*() {
      const [from, to] = yield* seedRange(seeds)
      const requested = to - from + 1
      const bar = progress("seeds", json || trace ? 0 : requested)
      const summary = new Summary()
      const before = process.cpuUsage()
      let isStopped = false
      yield* Effect.forkScoped(Effect.map(stopSignal, () => isStopped = true))
      yield* runInOrder<Outcome>({ from, to }, {
        workers,
        startWorker: () => startWorker("systemWorker.js", trace),
        run: (chunk) => runRange(chunk, { trace }),
        onResult: (outcome) => {
          summary.add(outcome)
          outcome.story.forEach(json ? printNote : printLine)
          bar.tick()
        },
        isStopped: () => isStopped
      }).pipe(Effect.ensuring(Effect.sync(bar.done)))
      const { system, user } = process.cpuUsage(before)
      const cpuMillis = Math.max(1, Math.round((user + system) / 1_000))
      const report = summary.report()
      const isInterrupted = report.seeds < requested
      if (json) {
        printJson({ protocol: "system", ...report, ...isInterrupted && { interrupted: true, requested }, cpuMillis })
      } else human(report, cpuMillis)
      const problems = [
        ...isInterrupted ? [`interrupted after ${report.seeds} of ${requested} seeds`] : [],
        ...report.failedSeeds > 0
          ? [`${report.failedSeeds} of ${report.seeds} seeds failed; again: ${report.violations[0]?.replay}`]
          : []
      ]
      if (problems.length > 0) {
        return yield* new CheckFailed({ message: problems.join("; ") })
      }
    }).pipe(Effect.scoped)
)

const human = (report: Report, cpuMillis: number): void => {
  const { events, features, pairs, rareEvents, seeds, traceHash, violations, virtualMillis } = report
  const missing = Object.keys(rareEvents).filter((name) => rareEvents[name] === 0)
  const kinds = Object.keys(rareEvents).length
  printLine(
    `${seeds} ${seeds === 1 ? "seed" : "seeds"}, ${events} events, ${Math.round(virtualMillis / 1_000)} virtual seconds`
  )
  printLine(`${(1_000 * seeds / cpuMillis).toFixed(1)} seeds a CPU second, trace ${traceHash}`)
  printLine(`${Object.keys(features).length} features took effect, and ${Object.keys(pairs).length} pairs of them met`)
  printLine(`${kinds - missing.length} of ${kinds} kinds of rare events happened; --json counts each`)
  for (const { atMillis, detail, property, replay, seed } of violations) {
    printLine(`seed ${seed}: ${property} at ${atMillis} ms: ${detail}`)
    printLine(`  ${replay}`)
  }
}
