/** The program behind `npm run swarm`. It exits with 1 if a seed fails, and with 2 if it does not understand its arguments. */
import * as Effect from "effect/Effect"
import process from "node:process"
import { parseArgs } from "node:util"
import { Worker } from "node:worker_threads"
import { runInOrder } from "../../src/cli/internal/simulate/pool.js"
import { describeFaults, plural } from "../../src/cli/internal/simulate/tried.js"
import { featuresWithScenario, scenarioOf, scenarios } from "./durable/profile.js"
import { type Outcome, type ProfileName, profiles, runRange } from "./run.js"
import { type Report, Summary } from "./Summary.js"

const features = [...new Set(profiles.durable.cells?.map(({ feature }) => feature))]

const usage = `usage: npm run swarm -- system|durable [OPTION...]
  --seeds A..B     defaults to 1..100
  --strategy NAME  mixed, the default, or random
  --workers N      the number of threads; it does not change the result
  --scenario NAME  only this scenario of durable; by default each seed draws one
  --feature NAME   only the scenario of this feature of durable, and most actions use it
  --trace          print the configuration, the faults, the commands and the log messages of each run
  --coverage       also print what the seeds have covered
  --json           print one JSON object`

const oneOf = <A extends string>(option: string, names: ReadonlyArray<A>, given: string | undefined): A => {
  const found = names.find((name) => name === given)
  if (found === undefined) throw new RangeError(`${option} is one of ${names.join(", ")}; got ${given}`)
  return found
}

const readArguments = () => {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      seeds: { type: "string", default: "1..100" },
      strategy: { type: "string", default: "mixed" },
      workers: { type: "string", default: "1" },
      scenario: { type: "string" },
      feature: { type: "string" },
      trace: { type: "boolean", default: false },
      coverage: { type: "boolean", default: false },
      json: { type: "boolean", default: false }
    }
  })
  const profile = oneOf("the argument", ["system", "durable"], positionals.join(" "))
  const strategy = oneOf("--strategy", ["mixed", "random"], values.strategy)

  const scenario = values.scenario === undefined ? undefined : oneOf("--scenario", scenarios, values.scenario)
  const allFeatures = [...features, ...featuresWithScenario]
  const feature = values.feature === undefined ? undefined : oneOf("--feature", allFeatures, values.feature)
  if (profile === "system" && (scenario ?? feature) !== undefined) {
    throw new RangeError("only durable has scenarios and features")
  }
  if (feature !== undefined && scenario !== undefined && scenario !== scenarioOf(feature)) {
    throw new RangeError(`--feature needs the scenario ${scenarioOf(feature)}, and --scenario is ${scenario}`)
  }

  const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(values.seeds) ?? []
  const range = { from: Number(first), to: Number(last) }
  if (!(range.from <= range.to)) throw new RangeError(`--seeds expects A..B with A <= B, got ${values.seeds}`)
  const workers = Number(values.workers)
  if (!Number.isInteger(workers) || workers < 1) {
    throw new RangeError(`--workers expects a count, got ${values.workers}`)
  }

  const settings = { profile, trace: values.trace, scenario, feature, strategy }
  return { coverage: values.coverage, json: values.json, range, settings, workers }
}

/** Returns the exit status. After Ctrl-C, it reports the seeds that have begun. */
const search = async ({ coverage, json, range, settings, workers }: ReturnType<typeof readArguments>) => {
  const { feature, profile, scenario, strategy } = settings
  const summary = new Summary(profile, { scenario, feature, strategy })
  let isStopped = false
  process.once("SIGINT", () => isStopped = true)

  await Effect.runPromise(runInOrder<Outcome>(range, {
    workers,
    startWorker: () => new Worker(new URL("thread.js", import.meta.url), { workerData: settings }),
    run: (chunk) => runRange(chunk, settings),
    onResult: (outcome) => {
      summary.add(outcome)
      for (const line of outcome.story) (json ? console.error : console.log)(line)
      // a search can take hours, and the report comes at its end
      if (outcome.violations.length > 0 && outcome.seed < range.to) console.error(`seed ${outcome.seed} has failed`)
    },
    isStopped: () => isStopped
  }))

  const report = summary.report()
  const { system, user } = process.cpuUsage()
  const cpuMillis = Math.round((user + system) / 1_000)
  if (json) console.log(JSON.stringify({ protocol: profile, strategy, ...report, cpuMillis }))
  else {
    if (coverage) printCoverage(report, cpuMillis)
    printOutcome(profile, strategy, report)
  }
  return isStopped || report.failedSeeds > 0 ? 1 : 0
}

/** Prints the line about the search, and then each failure with its replay command. */
const printOutcome = (profile: ProfileName, strategy: string, report: Report): void => {
  const { cells = [], events, failedSeeds, features, seeds, violations } = report
  const tried = `${plural(seeds, "seed")} of the strategy ${strategy}`
  const faults = describeFaults(
    Object.fromEntries(profiles[profile].faults().map((name) => [name, features[name] ?? 0]))
  )
  const disturbances = new Set(cells.filter((cell) => cell.seeds > 0).map((cell) => cell.disturbance))
  const others = disturbances.size === 0 ? "" : `; disturbances without the nemesis: ${[...disturbances].join(", ")}`
  console.log(
    failedSeeds > 0
      ? `${failedSeeds} of ${tried} failed`
      : `${tried} passed, with ${plural(events, "event")}; seeds with faults of the nemesis: ${faults}${others}`
  )
  for (const { atMillis, detail, property, replay, seed } of violations) {
    console.log(`seed ${seed}: ${property} at ${atMillis} ms: ${detail}`)
    console.log(`  ${replay}`)
  }
}

const printCoverage = (report: Report, cpuMillis: number): void => {
  const { features, pairs, rareEvents, seeds, traceHash, virtualMillis } = report
  const missing = Object.keys(rareEvents).filter((name) => rareEvents[name] === 0)
  const kinds = Object.keys(rareEvents).length
  const rate = (1_000 * seeds / cpuMillis).toFixed(1)
  console.log(`${Math.round(virtualMillis / 1_000)} virtual seconds, ${rate} seeds a CPU second, trace ${traceHash}`)
  console.log(
    `${Object.keys(features).length} features took effect, and ${Object.keys(pairs).length} pairs of them met`
  )
  console.log(`${kinds - missing.length} of ${kinds} kinds of rare events happened; --json counts each`)
  if (report.cells !== undefined) printCells(report.cells)
}

/** Prints a row for each feature, and a column for each disturbance. */
const printCells = (cells: NonNullable<Report["cells"]>): void => {
  const width = Math.max(...features.map(({ length }) => length))
  const rowOf = (feature: string | undefined) => cells.filter((cell) => cell.feature === feature)
  const reached = cells.filter(({ seeds }) => seeds > 0).length
  console.log(`${reached} of ${cells.length} cells were reached, each by this many seeds; --json has their laws`)
  console.log([" ".repeat(width), ...rowOf(features[0]).map(({ disturbance }) => disturbance)].join("  "))
  for (const feature of features) {
    const counts = rowOf(feature).map(({ disturbance, seeds }) => String(seeds).padStart(disturbance.length))
    console.log([feature.padEnd(width), ...counts].join("  "))
  }
}

const argumentsOrExit = () => {
  try {
    return readArguments()
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : error}\n${usage}`)
    return process.exit(2)
  }
}

process.exitCode = await search(argumentsOrExit())
