/** `synod simulate system` and `durable` run production layers under faults, with a configuration that each seed draws. */
import * as Effect from "effect/Effect"
import process from "node:process"
import { type Outcome, type ProfileName, runRange } from "../swarm/run.js"
import { type Report, Summary } from "../swarm/Summary.js"
import { CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { stopSignal } from "./internal/process/signals.js"
import { seedRange, seedsOption, workersOption } from "./internal/simulate/options.js"
import { runInOrder, startWorker } from "./internal/simulate/pool.js"
import { printJson, printLine, printNote, progress } from "./Output.js"

const options = {
  seeds: seedsOption,
  workers: workersOption,
  trace: Options.boolean("trace").pipe(
    Options.withDescription("print the configuration, the faults, the commands and the log messages of each run")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

const descriptions: Readonly<Record<ProfileName, string>> = {
  system: "Run the production layers in virtual time under faults, with features and thresholds that each seed draws",
  durable: "Run durable actors in virtual time under a dense load, with faults of machines, store and application"
}

/**
 * Returns the command for a profile of the swarm.
 *
 * @category commands
 */
export const simulateSystem = (profile: ProfileName) =>
  Command.make(
    "simulate",
    descriptions[profile],
    { word: Options.argument(profile).pipe(Options.withDescription(`the word ${profile}`)), ...options },
    ({ json, seeds, trace, workers }) =>
      Effect.gen(function*() {
        const [from, to] = yield* seedRange(seeds)
        const requested = to - from + 1
        const bar = progress("seeds", json || trace ? 0 : requested)
        const summary = new Summary(profile)
        const before = process.cpuUsage()
        let isStopped = false
        yield* Effect.forkScoped(Effect.map(stopSignal, () => isStopped = true))
        yield* runInOrder<Outcome>({ from, to }, {
          workers,
          startWorker: () => startWorker("systemWorker.js", { profile, trace }),
          run: (chunk) => runRange(chunk, { profile, trace }),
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
          printJson({ protocol: profile, ...report, ...isInterrupted && { interrupted: true, requested }, cpuMillis })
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
