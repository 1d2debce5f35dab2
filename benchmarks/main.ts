/** Runs suites and writes their results. `synod bench` calls this module. */
import { existsSync, mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { root } from "./harness/Checkout.js"
import { fdatasyncMillis, load, machine } from "./harness/Machine.js"
import { measure, type Outcome, roundsOf } from "./harness/Measure.js"
import { lines, table } from "./harness/Report.js"
import { fill, merge, partOf, type Run } from "./harness/Results.js"
import { open, type Session, WorkerFailed } from "./harness/Session.js"
import type { Group, Implementation, Suite } from "./harness/Suite.js"
import { suites } from "./suites/index.js"

/** The options of the command. */
export interface Options {
  /** The names of the suites. If empty, all run. */
  readonly suites: ReadonlyArray<string>
  /** Measures only these peers, and the floors. If empty, all peers that npm installs. */
  readonly against: ReadonlyArray<string>
  /** Runs only groups whose names contain one of these texts. If empty, all run. */
  readonly cases: ReadonlyArray<string>
  readonly rounds: number
  readonly quick: boolean
  /** The number of operations in a round. Defaults to that of each case. */
  readonly operations?: number | undefined
  readonly json: boolean
  /** Writes a file of results. */
  readonly write: (file: string, text: string) => Promise<void>
}

/** A name on the command line is unknown. */
export class UnknownName extends Error {
  override readonly name = "UnknownName"
}

const note = (line: string): boolean => process.stderr.write(`${line}\n`)

const choose = (options: Options): ReadonlyArray<Suite> => {
  for (const name of options.suites) {
    if (!suites.some((suite) => suite.name === name)) {
      throw new UnknownName(`no suite ${name}; there are ${suites.map((suite) => suite.name).join(", ")}`)
    }
  }
  const chosen = options.suites.length === 0 ? suites : suites.filter(({ name }) => options.suites.includes(name))
  const groups = chosen.flatMap((suite) => suite.groups)
  const peers = new Set(groups.flatMap((group) => group.implementations.flatMap(({ peer }) => peer ?? [])))
  for (const name of options.against) {
    if (!peers.has(name)) {
      throw new UnknownName(`--against ${name}: these suites know ${[...peers].sort().join(", ") || "no peer"}`)
    }
  }
  for (const text of options.cases) {
    if (!groups.some(({ name }) => name.includes(text))) {
      throw new UnknownName(
        `--case ${text}: no group of these suites; there are ${groups.map(({ name }) => name).join("; ")}`
      )
    }
  }
  const wanted = (group: Group): boolean =>
    (options.cases.length === 0
      ? group.isOnRequest !== true
      : options.cases.some((text) => group.name.includes(text))) &&
    (options.against.length === 0 || group.implementations.some(({ peer }) => isIn(options.against, peer)))
  return chosen.map((suite) => ({ ...suite, groups: suite.groups.filter(wanted) })).filter(({ groups }) =>
    groups.length > 0
  )
}

const isIn = (names: ReadonlyArray<string>, name: string | undefined): boolean =>
  name !== undefined && names.includes(name)

/**
 * Implementations of this package and floors are always measured. A peer is measured on request, or by default if npm
 * installs it.
 */
const isChosen = ({ peer, role }: Implementation, against: ReadonlyArray<string>): boolean =>
  role === "ours" || role === "floor" ||
  (against.length === 0 ? role === "peer" : isIn(against, peer))

const present = (group: Group, options: Options, said: Set<string>): ReadonlyArray<Implementation> =>
  group.implementations.filter((implementation) => {
    if (!isChosen(implementation, options.against)) return false
    const { requires } = implementation
    if (requires === undefined || requires.installed()) return true
    if (!said.has(requires.hint)) note(`synod bench: ${implementation.peer} is not measured: ${requires.hint}`)
    said.add(requires.hint)
    return false
  })

const worker = fileURLToPath(new URL("harness/worker.js", import.meta.url))

const openWorker =
  (suite: Suite, group: Group, interruption: AbortSignal) => (implementation: Implementation): Promise<Session> => {
    const own = [process.execPath, "--expose-gc", worker, suite.name, group.name, implementation.name]
    const command = implementation.command?.() ?? own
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
  const chosen = choose(options)
  const plan = {
    warmups: options.quick ? 1 : 2,
    rounds: options.rounds,
    quick: options.quick,
    operations: options.operations
  }
  const about = machine()
  const said = new Set<string>()
  note(Object.entries(about).map(([name, value]) => `${name} ${value}`).join(", "))
  for (const suite of chosen) {
    const before = { load: load(), ...(suite.usesDisk ? { fdatasyncMillis: await fdatasyncMillis() } : {}) }
    note(`${suite.name}: ${plan.warmups} warm-ups and ${plan.rounds} rounds; before: ${describe(before)}`)
    const results: Array<Measured> = []
    for (const group of suite.groups) {
      if (interruption.aborted) throw new WorkerFailed(String(interruption.reason))
      const implementations = present(group, options, said)
      if (!implementations.some(({ role }) => role === "ours")) continue
      const tick = (round: number): boolean => note(`${suite.name}, ${group.name}: ${roundName(round)} done`)
      const outcomes = await measure(
        group,
        implementations,
        plan,
        openWorker(suite, group, interruption),
        process.stderr.isTTY ? tick : undefined
      )
      print(suite, group, outcomes, options.json)
      results.push({
        group: group.name,
        against: options.against.toSorted(),
        basis: group.basis,
        settings: group.settings,
        ...(group.moreIsBetter !== undefined && { moreIsBetter: group.moreIsBetter }),
        ...roundsOf(group, plan),
        lines: lines(suite.name, group, outcomes),
        raw: raw(outcomes)
      })
    }
    const after = { load: load(), ...(suite.usesDisk ? { fdatasyncMillis: await fdatasyncMillis() } : {}) }
    note(`${suite.name}: after: ${describe(after)}`)
    await write(suite, options, results.map((run) => ({ ...run, machine: about, before, after })))
  }
}

const describe = (what: object): string => Object.entries(what).map(([name, value]) => `${name} ${value}`).join(", ")

const roundName = (round: number): string => round < 0 ? "a warm-up" : `round ${round + 1}`

const print = (suite: Suite, group: Group, outcomes: ReadonlyArray<Outcome>, json: boolean): void => {
  if (json) { for (const line of lines(suite.name, group, outcomes)) process.stdout.write(`${JSON.stringify(line)}\n`) }
  else process.stdout.write(`${table(group, outcomes)}\n`)
}

const raw = (outcomes: ReadonlyArray<Outcome>): Run["raw"] =>
  outcomes.map(({ implementation, rounds, values }) => ({ name: implementation.name, values, rounds }))

type Measured = Omit<Run, "machine" | "before" | "after">

const page = join(root, "benchmarks", "README.md")

/** Writes a complete run to the file of the suite and to the page, and any other run to a separate file. */
const write = async (suite: Suite, options: Options, runs: ReadonlyArray<Run>): Promise<void> => {
  const folder = join(root, "benchmarks", "results")
  mkdirSync(folder, { recursive: true })
  const part = partOf(options)
  const file = join(folder, `${suite.name}${part}.json`)
  const text = (content: ReadonlyArray<Run>): string => `${JSON.stringify(content, undefined, 1)}\n`
  if (part !== "") return options.write(file, text(runs))
  const kept: ReadonlyArray<Run> = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : []
  const all = suites.find(({ name }) => name === suite.name)!.groups.map(({ name }) => name)
  const merged = merge(all, kept, runs)
  await options.write(file, text(merged))
  const before = readFileSync(page, "utf8")
  const after = fill(before, suite.name, merged)
  if (after !== before) await options.write(page, after)
}
