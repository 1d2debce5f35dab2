/** Runs suites and writes their results. `synod bench` calls this module. */
import { existsSync, mkdirSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { quantile } from "../src/lab/benchmark/internal/statistics.js"
import { ownVersion, root } from "./harness/Checkout.js"
import { choose, choosePublished, type Names, UnknownName } from "./harness/Choice.js"
import { listJson, listText } from "./harness/List.js"
import { fdatasyncMillis, load, machine } from "./harness/Machine.js"
import { measure, type Outcome, type Plan, roundsOf } from "./harness/Measure.js"
import { originOf } from "./harness/page/origins.js"
import { chartFile, chartOf, fill, headlineRuns, pages, shown } from "./harness/page/pages.js"
import { speedTable } from "./harness/page/speed.js"
import { named, type Selected } from "./harness/Published.js"
import { lines, table } from "./harness/Report.js"
import { covers, fileOf, merge, partOf, type Run, stored, textOf } from "./harness/Results.js"
import { open, type Session, WorkerFailed } from "./harness/Session.js"
import type { Group, Implementation, Suite } from "./harness/Suite.js"
import { headline } from "./headline.js"

/** The options of the command. */
export interface Options extends Names {
  /** Defaults to 5, and to 3 for `headline` and `pages`. */
  readonly rounds?: number | undefined
  readonly quick: boolean
  /** The number of operations in a round. Defaults to that of each case. */
  readonly operations?: number | undefined
  readonly json: boolean
  /** Writes the pages from the stored results, and measures nothing. */
  readonly rewrite?: boolean
  /** Skips the cases that have results of this commit and this machine. */
  readonly resume?: boolean
  /** Prints the suites and their cases, and measures nothing. */
  readonly list?: boolean
  /** Repeats a text on standard error, until the function that it returns is called. */
  readonly showProgress?: (text: string) => () => void
  /** Writes a file of results, or a page. */
  readonly write: (file: string, text: string) => Promise<void>
}

const note = (line: string): boolean => process.stderr.write(`${line}\n`)

const worker = fileURLToPath(new URL("harness/worker.js", import.meta.url))

const openWorker =
  (suite: Suite, group: Group, { quick }: Plan, interruption: AbortSignal) =>
  (implementation: Implementation): Promise<Session> => {
    const own = [process.execPath, "--expose-gc", worker, suite.name, group.name, implementation.name]
    const command = implementation.command?.() ?? (quick ? [...own, "quick"] : own)
    return open(`${group.name}, ${implementation.name}`, command, group.limitMinutes, interruption)
  }

/**
 * Measures, prints, writes `benchmarks/results`. Throws `UnknownName`, `Mismatch` or `WorkerFailed`. The first signal
 * that asks to stop ends the workers with their servers, and removes their files.
 */
export const main = async (options: Options): Promise<void> => {
  const interruption = new AbortController()
  const stop = (signal: NodeJS.Signals): void => {
    for (const one of stopSignals) process.off(one, stop)
    interruption.abort(signal)
  }
  for (const one of stopSignals) process.on(one, stop)
  try {
    await run(options, interruption.signal)
  } finally {
    for (const one of stopSignals) process.off(one, stop)
  }
}

const stopSignals = ["SIGINT", "SIGTERM", "SIGHUP"] as const

const run = async (options: Options, interruption: AbortSignal): Promise<void> => {
  const { against, cases, operations, quick, rounds, suites } = options
  const isMeasuring = quick || (operations ?? rounds) !== undefined
  if (options.list === true && (isMeasuring || options.resume === true || options.rewrite === true)) {
    throw new UnknownName("--list measures nothing, so it takes only suites, --case, --against and --json")
  }
  if (options.resume === true && (partOf(options) !== "" || options.rewrite === true)) {
    throw new UnknownName("--resume completes the stored results, so it takes no --quick, --operations or --rewrite")
  }
  if (options.rewrite === true) {
    if (suites.length + against.length + cases.length > 0 || isMeasuring) {
      throw new UnknownName("--rewrite measures nothing, so it takes no suite and no options of a measurement")
    }
    return writePages(options)
  }
  const published = suites.find((name) => name === "headline" || name === "pages")
  if (published === undefined) {
    return options.list === true ? list(choose(options, true), options) : runSuites(options, interruption)
  }
  if (suites.length > 1 || against.length > 0 || operations !== undefined) {
    throw new UnknownName(`${published} has its own peers and sizes, so it takes no suite, --against or --operations`)
  }
  return options.list === true ? list(choosePublished(options), options) : runPublished(options, interruption)
}

const list = (cases: ReadonlyArray<Selected>, { json }: Options): void => {
  process.stdout.write((json ? listJson : listText)(cases).map((line) => `${line}\n`).join(""))
}

const runSuites = async (options: Options, interruption: AbortSignal): Promise<void> => {
  const chosen = choose(options)
  if (options.suites.length + options.cases.length === 0) {
    note(`synod bench: measuring ${chosen.length} cases. \`synod bench --list\` shows how to choose fewer`)
  }
  const { operations, quick, rounds = 5 } = options
  const measureOne = measuring({ warmups: quick ? 1 : 2, rounds, quick, operations }, options, interruption)
  const runs: Array<Run> = []
  for (const selected of chosen) {
    const { suite } = selected
    const run = await measureOne(selected)
    if (run === undefined) continue
    runs.push(run)
    const part = partOf(options)
    if (part === "") await publish(suite, run, options)
    else await store(suite.name + part, runs.filter((one) => one.suite === suite.name), options)
  }
}

/** Saves after each case. A case that fails keeps its earlier figures, and the command fails at the end. */
const runPublished = async (options: Options, interruption: AbortSignal): Promise<void> => {
  const chosen = choosePublished(options)
  const { quick, rounds = 3, suites: [name] } = options
  const measureOne = measuring({ warmups: quick ? 0 : 1, rounds, quick }, options, interruption)
  const runs: Array<Run> = []
  const failures: Array<string> = []
  for (const [i, selected] of chosen.entries()) {
    const run = await measureOne(selected).catch((error: unknown) => {
      if (interruption.aborted) throw error
      note(`synod bench: ${String(error)}`)
      return void failures.push(`"${selected.group.name}"`)
    })
    if (run === undefined) continue
    runs.push(run)
    await (quick ? store(`${name}.quick`, runs, options) : publish(selected.suite, run, options))
    note(`synod bench: case ${i + 1} of ${chosen.length} is done after ${Math.round(process.uptime())} s`)
  }
  if (!options.json) process.stdout.write(`${speedTable(headline, quick ? runs : headlineRuns(stored))}\n`)
  if (failures.length > 0) {
    throw new WorkerFailed(`these cases failed; repeat them with --resume or --case: ${failures.join(", ")}`)
  }
}

/** Returns a function that measures and prints one case. It has no result if it skips the case. */
const measuring = (plan: Plan, { json, resume, showProgress }: Options, interruption: AbortSignal) => {
  const flags = process.env["NODE_OPTIONS"] ?? ""
  const origin = {
    version: ownVersion(),
    ...(flags !== "" && { condition: `\`NODE_OPTIONS=${flags}\`` }),
    started: new Date(performance.timeOrigin).toISOString(),
    machine: machine()
  }
  note(describe(origin.machine))
  const said = new Set<string>()
  const isInstalled = ({ name, peer = name, requires }: Implementation): boolean => {
    if (requires === undefined || requires.installed()) return true
    const line = `synod bench: ${peer} is not measured: ${requires.hint}`
    if (!said.has(line)) note(line)
    said.add(line)
    return false
  }
  const measured = new Map<string, ReadonlyArray<Outcome>>()
  const withProgress = async <A>(suite: Suite, group: Group, task: () => Promise<A>): Promise<A> => {
    const stop = showProgress?.(`${suite.name}, ${group.name}: still running`)
    try {
      return await task()
    } finally {
      stop?.()
    }
  }
  /** Measures the rate that sets the pace of a group, unless this command has done so. */
  const paced = async ({ group, suite }: Selected): Promise<Group | undefined> => {
    const { pace } = group
    if (pace === undefined) return group
    const other = named(suite.groups, pace.group, suite.name)
    const setter = named(other.implementations, pace.implementation, other.name)
    if (!isInstalled(setter)) return undefined
    const { values } =
      measured.get(`${suite.name}, ${other.name}`)?.find(({ implementation }) => implementation.name === setter.name) ??
        (await withProgress(
          suite,
          other,
          () => measure(other, [setter], plan, openWorker(suite, other, plan, interruption))
        ))[0]!
    const operations = Math.round(pace.factor * quantile(values, 0.5))
    return { ...group, operations, quickOperations: operations }
  }
  return async (selected: Selected): Promise<Run | undefined> => {
    if (interruption.aborted) throw new WorkerFailed(String(interruption.reason))
    const { suite } = selected
    const implementations = selected.group.implementations.filter(isInstalled)
    if (!implementations.some(({ role }) => role === "ours")) return undefined
    const done = resume === true ? stored(suite.name).filter((run) => originOf(run) === originOf(origin)) : []
    if (covers(done, { ...selected.group, implementations })) return undefined
    const group = await paced(selected)
    if (group === undefined) return undefined
    const counts = roundsOf(group, plan)
    const before = await conditions(suite)
    note(`${suite.name}, ${group.name}: ${describe({ ...counts, ...before })}`)
    const tick = (round: number): boolean => note(`${suite.name}, ${group.name}: ${roundName(round)} done`)
    const outcomes = await withProgress(suite, group, () =>
      measure(
        group,
        implementations,
        plan,
        openWorker(suite, group, plan, interruption),
        process.stderr.isTTY ? tick : undefined
      ))
    measured.set(`${suite.name}, ${group.name}`, outcomes)
    print(suite, group, outcomes, json)
    return {
      suite: suite.name,
      group: group.name,
      ...origin,
      basis: group.basis,
      settings: group.settings,
      ...(group.moreIsBetter !== undefined && { moreIsBetter: group.moreIsBetter }),
      ...counts,
      before,
      after: await conditions(suite),
      lines: lines(suite.name, group, outcomes),
      raw: raw(outcomes)
    }
  }
}

const conditions = async ({ usesDisk }: Suite) => ({
  load: load(),
  ...(usesDisk && { fdatasyncMillis: await fdatasyncMillis() })
})

const describe = (what: object): string => Object.entries(what).map(([name, value]) => `${name} ${value}`).join(", ")

const roundName = (round: number): string => round < 0 ? "a warm-up" : `round ${round + 1}`

const print = (suite: Suite, group: Group, outcomes: ReadonlyArray<Outcome>, json: boolean): void => {
  if (json) { for (const line of lines(suite.name, group, outcomes)) process.stdout.write(`${JSON.stringify(line)}\n`) }
  else process.stdout.write(`${table(group, outcomes)}\n`)
}

const raw = (outcomes: ReadonlyArray<Outcome>): NonNullable<Run["raw"]> =>
  outcomes.map(({ implementation, rounds, values }) => ({ name: implementation.name, values, rounds }))

const store = (name: string, runs: ReadonlyArray<Run>, { write }: Options): Promise<void> => {
  mkdirSync(dirname(fileOf(name)), { recursive: true })
  return write(fileOf(name), textOf(runs))
}

/** Adds a full-size run to the results of its suite, and to the pages, if a table shows it. */
const publish = async (suite: Suite, run: Run, options: Options): Promise<void> => {
  if (shown([run]).length === 0) return
  await store(suite.name, shown(merge(suite.groups, stored(suite.name), run)), options)
  await writePages(options)
}

const writePages = async ({ write }: Options): Promise<void> => {
  for (const page of [...pages, chartFile].filter((page) => existsSync(join(root, page)))) {
    const before = readFileSync(join(root, page), "utf8")
    const after = page === chartFile ? chartOf(stored) : fill(before, stored)
    if (after === before) continue
    await write(join(root, page), after)
    note(`synod bench: wrote ${page}`)
  }
}
