/** `synod bench FILE` for a file that exports a `Benchmark`. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { reasonOf } from "../cluster/input/systemErrors.js"
import { millisIn } from "../core/internal/durationText.js"
import type { Benchmark, Progress } from "../lab/benchmark/Benchmark.js"
import { toHtml } from "../lab/benchmark/internal/page.js"
import { startReaper } from "../lab/benchmark/internal/reaper.js"
import type { Report } from "../lab/benchmark/internal/report.js"
import { loadText, notesOf, rowsOf, titleOf } from "../lab/benchmark/internal/table.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Options from "./internal/arguments/inputs.js"
import { choice, decimal, integer } from "./internal/arguments/options.js"
import { compile, read } from "./internal/models/userModule.js"
import { checkOutput, writeText } from "./internal/output/outputs.js"
import { table } from "./internal/output/table.js"
import { oneLine, printJson, printLine, printNote, withLogsAsNotes } from "./Output.js"

const optional = <A>(input: Options.Input<A>, description: string) =>
  input.pipe(
    Options.optional,
    Options.map(Option.getOrUndefined),
    Options.withDescription(`with a file: ${description}`)
  )

const millis = (name: string, least: number) =>
  Options.text(name).pipe(
    Options.withValue("duration"),
    Options.parse((text) => {
      const value = millisIn(text) ?? -1
      return value >= least && value <= 86_400_000
        ? Result.succeed(value)
        : Options.refuse(`--${name} takes ${least}ms to 24h with a unit, such as 10s; got ${JSON.stringify(text)}`)
    })
  )

/**
 * The options that only this form of the command has.
 *
 * @category commands
 */
export const fileOptions = {
  on: optional(choice("on", ["simulator", "processes", "cluster"]), "where it runs; defaults to processes"),
  seed: optional(integer("seed", { min: 0, max: 2 ** 32 - 1 }), "the seed of the simulator"),
  delay: optional(millis("delay", 0), "the delay of each message in the simulator, such as 5ms"),
  duration: optional(millis("duration", 1), "the length of a round, such as 10s"),
  rate: optional(decimal("rate", { min: 0.001, max: 1_000_000 }), "begin this many operations per second"),
  "in-flight": optional(integer("in-flight", { min: 1, max: 10_000 }), "keep this many operations in flight"),
  html: optional(Options.text("html").pipe(Options.withValue("FILE")), "write a page with charts")
}

type Given = Options.Values<typeof fileOptions> & { readonly rounds: number | undefined; readonly json: boolean }

/**
 * Measures the benchmarks of these files, one after the other. No signal has a listener, so Ctrl-C ends the command at
 * once, and the reapers remove the processes and the folders.
 *
 * @category commands
 */
export const benchFiles = (files: ReadonlyArray<string>, given: Given): Effect.Effect<void, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    if (given.rate !== undefined && given["in-flight"] !== undefined) {
      return yield* new BadInput({ message: "--rate and --in-flight exclude each other: remove one" })
    }
    const ofSimulator = (["seed", "delay"] as const).find((name) => given[name] !== undefined)
    if (ofSimulator !== undefined && given.on !== "simulator") {
      return yield* new BadInput({ message: `--${ofSimulator} needs --on simulator` })
    }
    const page = given.html === undefined ? undefined : { option: "--html", file: given.html }
    if (page !== undefined) yield* checkOutput(page)

    const reports: Array<Report> = []
    for (const file of files) {
      const report = yield* Effect.scoped(measure(file, given))
      if (given.json) printJson(report)
      else printLine([...reports.length > 0 ? [""] : [], ...linesOf(report)].join("\n"))
      reports.push(report)
    }
    if (page !== undefined) yield* writeText(page, toHtml(reports))
    const dead = reports.find(({ cases }) => cases.some(({ completed }) => completed === 0))
    if (dead !== undefined) yield* new CheckFailed({ message: `${dead.name}: a case had no successful operation` })
  })

const measure = (word: string, given: Given) =>
  Effect.gen(function*() {
    const { code, exports, file, part = "default" } = yield* read(word, (name) => compile(name, false))
    // the file has its own copies of Synod and Effect, so only plain data and promises pass between the two
    const value = exports[part] as (Benchmark & { readonly benchmark?: Benchmark }) | null | undefined
    const found = value?.benchmark ?? value // a ready workload has one
    if (found?._tag !== "Benchmark") {
      const form = part === "default" ? "export default" : `export const ${part} =`
      return yield* new BadInput({ message: `${file} has no benchmark: write ${form} Benchmark.make({ ... })` })
    }
    const { delay, duration, "in-flight": inFlight, on = "processes", rate, rounds, seed } = given
    const load = rate !== undefined ? { rate } : inFlight !== undefined ? { inFlight } : undefined
    const module = on === "processes" ? yield* writeModule(code, part) : undefined
    const onProgress = ({ load, round, rounds, variant }: Progress) => {
      const what = [found.name, ...variant === "default" ? [] : [variant], loadText(load)].join(", ")
      printNote(`synod bench: ${oneLine(what)}, round ${round} of ${rounds}`)
    }
    const options = { on, file: module, seed, delay, duration, rounds, load, onProgress }
    return yield* Effect.tryPromise({
      try: (signal) => withLogsAsNotes(() => found.runPromise(options, signal)),
      catch: (error) => failure(file, error)
    })
  })

/** A `RangeError` says that the benchmark and the options do not fit. */
const failure = (file: string, error: unknown): BadInput | CheckFailed => {
  const text = reasonOf(error)
  if (error instanceof RangeError) return new BadInput({ message: `${file}: ${text}` })
  // the last line of a command is a single one, which would make a stack unreadable
  const [first, ...rest] = text.split("\n")
  if (rest.length > 0) printNote(text)
  return new CheckFailed({ message: `${file}: ${first}` })
}

/** Returns a file of JavaScript that has the benchmark as its default export, for the processes of the nodes. */
const writeModule = (code: string, part: string) =>
  Effect.gen(function*() {
    const { folder } = yield* Effect.acquireRelease(Effect.sync(startReaper), ({ close }) => Effect.promise(close))
    const file = join(folder, "benchmark.mjs")
    writeFileSync(join(folder, "compiled.mjs"), code)
    const imported = `import { ${JSON.stringify(part)} as value } from "./compiled.mjs"`
    writeFileSync(file, `${imported}\nexport default value.benchmark ?? value`)
    return file
  })

const linesOf = (report: Report): ReadonlyArray<string> => {
  const [headings = [], ...rows] = rowsOf(report)
  return [oneLine(titleOf(report)), ...table(headings, rows, Infinity), ...notesOf(report).map(oneLine)]
}
