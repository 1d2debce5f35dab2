/** `synod simulate PROTOCOL` runs a protocol in the simulator. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { join } from "node:path"
import process from "node:process"
import type { Opened } from "../catalogue/scenarios/Catalog.js"
import { millisIn } from "../core/internal/durationText.js"
import * as Faults from "../lab/simulation/Faults.js"
import * as Recording from "../lab/simulation/Recording.js"
import type { Violation } from "../lab/simulation/Scenario.js"
import * as Simulation from "../lab/simulation/Simulation.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { suggestion } from "./internal/arguments/nearest.js"
import { choice, integer } from "./internal/arguments/options.js"
import type { Scenarios } from "./internal/models/scenarioOptions.js"
import { writeText } from "./internal/output/outputs.js"
import { stopSignal } from "./internal/process/signals.js"
import { describeLies } from "./internal/simulate/lies.js"
import { seedRange, seedsOption, workersOption } from "./internal/simulate/options.js"
import type { Outcome } from "./internal/simulate/seeds.js"
import { runSeeds } from "./internal/simulate/seeds.js"
import { replayLine } from "./internal/simulate/tapes.js"
import { printJson, printLine, printNote, progress } from "./Output.js"

const options = {
  protocol: Options.argument("protocol").pipe(
    Options.withDescription(
      "the name of the protocol, or a file that exports a scenario or a model, such as ./queue.ts"
    )
  ),
  nodes: integer("nodes", { min: 1, max: 9 }).pipe(
    Options.optional,
    Options.withDescription("number of nodes, 1 to 9; defaults to 3, or to what the protocol needs")
  ),
  seeds: seedsOption,
  faults: choice("faults", Faults.names).pipe(
    Options.withDefault("all" as const),
    Options.withDescription("kind of faults; defaults to all, which means every kind except byzantine")
  ),
  liars: integer("liars", { min: 1, max: 8 }).pipe(
    Options.withDefault(undefined),
    Options.withDescription(
      "maximum number of Byzantine nodes; defaults to 1 for a model, or to what the protocol tolerates"
    )
  ),
  duration: Options.text("duration").pipe(
    Options.withDefault("10 seconds"),
    Options.withDescription("virtual time with faults; defaults to \"10 seconds\"")
  ),
  calm: Options.text("calm").pipe(
    Options.withDefault("6 seconds"),
    Options.withDescription(
      "virtual time without faults, in which the protocol must recover; defaults to \"6 seconds\""
    )
  ),
  bug: Options.text("bug").pipe(
    Options.optional,
    Options.withDescription("plant a known bug, which the simulation should find")
  ),
  tapes: Options.text("tapes").pipe(
    Options.withDefault(".synod"),
    Options.withDescription("folder for the tapes of failed runs; defaults to .synod")
  ),
  workers: workersOption,
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/**
 * Returns the command for these scenarios.
 *
 * @category commands
 */
export const simulateOf = ({ entries, own }: Scenarios) =>
  Command.make(
    "simulate",
    "Run a protocol in virtual time under faults, and check its properties",
    options,
    (given) =>
      Effect.gen(function*() {
        const [from, to] = yield* seedRange(given.seeds)
        const duration = yield* virtualTime("duration", given.duration)
        const calm = yield* virtualTime("calm", given.calm)
        const entry = Object.hasOwn(entries, given.protocol) ? entries[given.protocol] : undefined
        if (entry === undefined) {
          const known = own === undefined ? [...Object.keys(entries), "system", "durable"] : Object.keys(entries)
          return yield* new BadInput({
            message: `no protocol ${JSON.stringify(given.protocol)}${
              suggestion(given.protocol, known)
            }; the protocols: ${known.join(", ")}; or a file, such as ./queue.ts`
          })
        }
        if (own !== undefined && Option.isSome(given.nodes)) {
          return yield* new BadInput({ message: `--nodes: the nodes of ${given.protocol} are fixed` })
        }
        if (Option.isSome(given.bug) && !entry.bugs.includes(given.bug.value)) {
          const known = entry.bugs.length === 0 ? "no bug to plant" : `the bugs ${entry.bugs.join(", ")}`
          return yield* new BadInput({
            message: `--bug: ${given.protocol} has ${known}; got ${JSON.stringify(given.bug.value)}`
          })
        }
        const parameters = {
          nodes: Option.getOrElse(given.nodes, () => entry.nodes),
          ...(Option.isSome(given.bug) ? { bug: given.bug.value } : {})
        }
        const scenario = entry.open(parameters)
        if (typeof scenario === "string") return yield* new BadInput({ message: scenario })
        yield* checkLiars(
          given,
          scenario,
          own === undefined ? "try consistent-broadcast" : "give its scenario `liars: { most: 1 }`"
        )
        const requested = to - from + 1
        const bar = progress("seeds", given.json ? 0 : requested)
        const before = process.cpuUsage()
        const work = {
          scenario: given.protocol,
          own: own?.code,
          parameters,
          from,
          to,
          faults: given.faults,
          duration,
          calm,
          liars: given.liars
        }
        const stop = { isAsked: false }
        const asked = Effect.tap(stopSignal, () => Effect.sync(() => stop.isAsked = true))
        const summary = yield* Effect.scoped(Effect.zipRight(
          Effect.forkScoped(asked),
          runSeeds(work, scenario, given.workers, bar.tick, () => stop.isAsked)
        )).pipe(Effect.ensuring(Effect.sync(bar.done)))
        const cpu = process.cpuUsage(before)
        const seconds = (cpu.user + cpu.system) / 1e6
        const violations = yield* Effect.map(
          Effect.forEach(summary.failures, (failure) => keep(given.tapes, scenario, failure, own?.word)),
          (found) => found.flat()
        )
        const isInterrupted = summary.seeds < requested
        const unjudged = scenario.unjudged ?? []
        const report = {
          protocol: given.protocol,
          nodes: parameters.nodes,
          faults: given.faults,
          ...(Option.isSome(given.bug) ? { bug: given.bug.value } : {}),
          seeds: summary.seeds,
          ...(isInterrupted ? { interrupted: true, requested } : {}),
          events: summary.events,
          operations: summary.operations,
          virtualMillis: summary.virtualMillis,
          failedSeeds: summary.failed,
          violations,
          ...(unjudged.length === 0 ? {} : { unjudged }),
          traceHash: summary.traceHash,
          eventsPerCpuSecond: Math.round(summary.events / Math.max(seconds, 0.001)),
          cpuMillis: Math.round(seconds * 1000),
          counters: summary.counters
        }
        if (given.json) printJson(report)
        else human(summary, violations, report.eventsPerCpuSecond)
        if (unjudged.length > 0) printNote(`synod: only synod check can check these properties: ${unjudged.join(", ")}`)
        if (scenario.judgesNothing === true) {
          printNote("synod: warning: the simulation checked no property of the model")
        }
        const untold = isInterrupted ? `interrupted after ${summary.seeds} of ${requested} seeds` : undefined
        if (summary.failed > 0) {
          const failed = `${summary.failed} of ${summary.seeds} seeds failed; again: ${violations[0]?.replay}`
          return yield* new CheckFailed({ message: untold === undefined ? failed : `${untold}; ${failed}` })
        }
        if (untold !== undefined) return yield* new CheckFailed({ message: `${untold}; none of them failed` })
      })
  )

const checkLiars = (
  { faults, liars, protocol }: {
    readonly faults: Faults.FaultKind
    readonly liars: number | undefined
    readonly protocol: string
  },
  scenario: Opened,
  remedy: string
): Effect.Effect<void, BadInput> => {
  if (liars !== undefined && faults !== "byzantine" && faults !== "all") {
    return new BadInput({ message: `--liars needs --faults byzantine or all, and --faults is ${faults}` })
  }
  const mayLie = scenario.liars > 0 || scenario.use(({ declared }) => declared !== undefined)
  if (mayLie || (liars === undefined && faults !== "byzantine")) return Effect.void
  const option = liars === undefined ? "--faults byzantine" : "--liars"
  return new BadInput({ message: `${option}: ${protocol} does not tolerate Byzantine faults; ${remedy}` })
}

/** Writes the tape of a failed run, and prints the violation and the command that repeats it. */
const keep = (folder: string, opened: Opened, recording: Recording.Recording, own: string | undefined) => {
  const { outcome, scenario, seed } = recording
  const tape = join(folder, `${scenario}-${seed}-${outcome.traceHash}.json`)
  const liars = recording.plan.byzantine === 0 ? [] : opened.use((one) => Simulation.replay(one, recording).liars)
  const violations = outcome.violations.map(({ atMillis, detail, property }) => ({
    seed,
    property,
    detail,
    atMillis,
    ...(liars.length === 0 ? {} : { lies: describeLies(liars) }),
    tape,
    replay: replayLine(tape, own)
  }))
  return Effect.as(
    writeText({ option: "--tapes", file: tape, makesFolders: true }, Recording.encode(recording)),
    violations
  )
}

interface Found extends Violation {
  readonly seed: number
  readonly lies?: ReadonlyArray<string>
  readonly replay: string
}

const human = (summary: Outcome, violations: ReadonlyArray<Found>, rate: number): void => {
  const { counters } = summary
  printLine(
    `${summary.seeds} seeds, ${summary.events} events, ${Math.round(summary.virtualMillis / 1000)} virtual seconds`
  )
  printLine(`${summary.operations} operations answered, ${rate} events a CPU second, trace ${summary.traceHash}`)
  printLine(
    `${counters.crashes} crashes, ${counters.partitions} partitions, ${counters.pauses} pauses, ` +
      `${counters.grayFailures} gray failures, ${counters.dropped} messages lost, ${counters.duplicated} duplicated`
  )
  for (const { atMillis, detail, lies = [], property, replay, seed } of violations) {
    printLine(`seed ${seed}: ${property} at ${atMillis} ms: ${detail}`)
    for (const line of [...lies, replay]) printLine(`  ${line}`)
  }
}

const virtualTime = (name: string, text: string): Effect.Effect<number, BadInput> => {
  const millis = millisIn(text) ??
    Duration.decodeUnknown(text).pipe(Option.map(Duration.toMillis), Option.getOrElse(() => NaN))
  return millis >= 1 && millis <= 86_400_000
    ? Effect.succeed(Math.floor(millis))
    : new BadInput({
      message: `--${name} expects a duration such as "10 seconds", at most a day, got ${JSON.stringify(text)}`
    })
}
