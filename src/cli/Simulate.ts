/** `synod simulate PROTOCOL` runs a protocol in the simulator. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import process from "node:process"
import { millisIn } from "../core/internal/durationText.js"
import * as Microtask from "../fibers/Microtask.js"
import type { Opened } from "../lab/catalogue/scenarios/Catalog.js"
import * as Faults from "../lab/simulation/Faults.js"
import { randomRuns } from "../lab/workloads/internal/randomRuns.js"
import { longestTimer } from "../lab/workloads/internal/timers.js"
import { BadInput } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { suggestion } from "./internal/arguments/nearest.js"
import { choice, integer } from "./internal/arguments/options.js"
import type { Scenarios } from "./internal/models/scenarioOptions.js"
import { stopSignal } from "./internal/process/signals.js"
import { coverageOption, seedRange, strategyOption, workersOption } from "./internal/simulate/options.js"
import { conclude } from "./internal/simulate/report.js"
import { affordableSeeds, runSeeds } from "./internal/simulate/seeds.js"
import { progress } from "./Output.js"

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
  seeds: Options.text("seeds").pipe(
    Options.withDefault(undefined),
    Options.withDescription("range of seeds; defaults to 1..100, or up to 1..3000 for a small model of your own")
  ),
  strategy: strategyOption,
  faults: choice("faults", Faults.names).pipe(
    Options.withDefault("all" as const),
    Options.withDescription(
      "kind of faults; defaults to all, which means every kind except byzantine; declared means those that a model allows"
    )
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
    Options.withDefault(undefined),
    Options.withDescription(
      "virtual time without faults, in which the protocol must recover; defaults to \"6 seconds\", or more for a workload with long timers"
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
  coverage: coverageOption,
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/** The attempts at a workload's last requests are a quarter of the calm apart, and must outlast a lease. */
const timersOfCalm = 6
const longestCalm = 600_000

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
        const [from, last] = yield* seedRange(given.seeds ?? "1..100")
        const duration = yield* virtualTime("duration", given.duration)
        const leastCalm = yield* virtualTime("calm", given.calm ?? "6 seconds")
        const entry = Object.hasOwn(entries, given.protocol) ? entries[given.protocol] : undefined
        if (entry === undefined) {
          const known = Object.keys(entries)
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
        const isModel = scenario.use(({ declared }) => declared !== undefined)
        if (given.faults === "declared" && !isModel) {
          return yield* new BadInput({
            message: `--faults declared: ${given.protocol} is not a valid model, so it declares none`
          })
        }
        const timer = given.calm === undefined && scenario.workload ? longestTimer(scenario.workload) : 0
        const calm = Math.max(leastCalm, Math.min(Math.ceil(timersOfCalm * timer), longestCalm))
        const terms = {
          scenario: given.protocol,
          own: own?.code,
          parameters,
          faults: given.faults,
          duration,
          calm,
          liars: given.liars,
          strategy: given.strategy
        }
        const hasAllFaults = given.strategy === "wide" && (given.faults === "all" || given.faults === "declared")
        const workload = hasAllFaults ? scenario.workload : undefined
        const isOpenEnded = given.seeds === undefined && isModel && given.strategy !== "random" && !workload
        const to = isOpenEnded ? affordableSeeds(terms, scenario) : last
        const work = { ...terms, from, to }
        const requested = to - from + 1
        const bar = progress("seeds", given.json ? 0 : requested)
        const before = process.cpuUsage()
        const stop = { isAsked: false }
        const asked = Effect.tap(stopSignal, () => Effect.sync(() => stop.isAsked = true))
        const summary = yield* Effect.scoped(Effect.andThen(
          Microtask.forkScoped(asked),
          runSeeds(work, scenario, given.workers, bar.tick, () => stop.isAsked)
        )).pipe(Effect.ensuring(Effect.sync(bar.done)))
        const cpu = process.cpuUsage(before)
        const seconds = (cpu.user + cpu.system) / 1e6
        const hasPassed = summary.failed === 0 && !stop.isAsked
        const runs = workload && hasPassed ? yield* withProgress(workload, from, requested, given.json) : undefined
        const request = { ...given, nodes: parameters.nodes, model: own?.word, requested }
        yield* conclude(request, scenario, { ...summary, runs }, seconds)
      })
  )

const withProgress = (workload: NonNullable<Opened["workload"]>, from: number, seeds: number, isQuiet: boolean) => {
  const bar = progress("seeds with random runs", isQuiet ? 0 : seeds)
  return Effect.ensuring(randomRuns(workload, { from, seeds, onSeed: bar.tick }), Effect.sync(bar.done))
}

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

const virtualTime = (name: string, text: string): Effect.Effect<number, BadInput> => {
  const millis = millisIn(text) ?? NaN
  return millis >= 1 && millis <= 86_400_000
    ? Effect.succeed(Math.floor(millis))
    : new BadInput({
      message: `--${name} expects a duration such as "10 seconds", at most a day, got ${JSON.stringify(text)}`
    })
}
