/** `synod check MODEL` checks the properties of a model, by an exhaustive search and by random runs. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import process from "node:process"
import { fingerprint } from "../core/Canonical.js"
import { version } from "../core/internal/version.js"
import type { Limits, Report } from "../lab/checker/Checker.js"
import type { Sharing } from "../lab/checker/Workers.js"
import * as Format from "../lab/explorer/Format.js"
import type { Entry } from "../lab/model/Entry.js"
import { build, mutantOf, valuesOf } from "../lab/model/Entry.js"
import * as Durations from "../time/Durations.js"
import { nextTurn } from "../time/EventLoop.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { bytes, choice, integer } from "./internal/arguments/options.js"
import type { Unreached } from "./internal/check/branches.js"
import { countsOf, openOf, people, traceText } from "./internal/check/report.js"
import type { Watch } from "./internal/check/search.js"
import { explore, refusing } from "./internal/check/search.js"
import type { Subject } from "./internal/check/subject.js"
import { checking, settingsOf } from "./internal/check/subject.js"
import type { Work } from "./internal/check/threads.js"
import type { Models } from "./internal/models/modelOptions.js"
import { entryOf, model, parameters } from "./internal/models/modelOptions.js"
import { checkOutput, writeText } from "./internal/output/outputs.js"
import { printJson, printLine } from "./Output.js"

const options = {
  model: model.pipe(
    Options.withDescription(
      "the name of the model, or a file that exports a model or an ActorCheck, such as ./queue.ts"
    )
  ),
  maxStates: integer("max-states", { min: 1, max: 1_000_000_000 }).pipe(
    Options.withDefault(100_000_000),
    Options.withDescription("maximum number of distinct states; defaults to 100000000")
  ),
  maxDepth: integer("max-depth", { min: 1, max: 1_000_000_000 }).pipe(
    Options.optional,
    Options.withDescription("maximum depth; the initial states have depth 1; defaults to no limit")
  ),
  maxMemory: bytes("max-memory", { min: 2 ** 20, max: 2 ** 40, unit: 2 ** 20 }).pipe(
    Options.withDefault(2 ** 32),
    Options.withDescription(
      "maximum memory for the search, such as 512M or 4G; a plain number is in MiB; defaults to 4G"
    )
  ),
  budget: integer("budget", { min: 1, max: 86_400_000 }).pipe(
    Options.optional,
    Options.withDescription(
      "time limit in milliseconds; defaults to 60000 for a file of your own, and to no limit otherwise; random runs get half of it; undecided properties are reported as unknown"
    )
  ),
  workers: integer("workers", { min: 1, max: 64 }).pipe(
    Options.withDefault(1),
    Options.withDescription("number of threads; it does not change the result; defaults to 1")
  ),
  walks: integer("walks", { min: 1, max: 1_000_000_000 }).pipe(
    Options.withDefault(undefined),
    Options.withDescription("take only this many random runs, which can find a violation and prove nothing")
  ),
  seed: integer("seed", { min: 0, max: Number.MAX_SAFE_INTEGER }).pipe(
    Options.withDefault(1),
    Options.withDescription("seed of the random runs; defaults to 1")
  ),
  order: choice("order", ["breadth", "depth"]).pipe(
    Options.withDefault("breadth" as const),
    Options.withDescription("order of the search; breadth (default) finds the shortest traces")
  ),
  lean: Options.boolean("lean").pipe(
    Options.withDescription(
      "search depth first and keep only 11 to 16 bytes of each state; not for claims about whole runs"
    )
  ),
  exact: Options.boolean("exact").pipe(
    Options.withDescription("compare whole states instead of 64-bit fingerprints")
  ),
  symmetry: Options.boolean("symmetry").pipe(
    Options.withDescription(
      "count states once that differ only in names which the model declares interchangeable"
    )
  ),
  coverage: Options.boolean("coverage").pipe(
    Options.withDescription(
      "show the kinds of steps that were taken, and what was never reached in the claims, or in a file of your own"
    )
  ),
  strict: Options.boolean("strict").pipe(
    Options.map((isStrict) => isStrict || undefined),
    Options.withDescription(
      "say unknown if a claim rests on a doubtful assumption, or if something never happened; the default, unless the model has `strict: false`"
    )
  ),
  checkpoint: Options.text("checkpoint").pipe(
    Options.optional,
    Options.withDescription(
      "continue from this file if it exists, and keep the state of the search in it: every 10 minutes, and at a limit"
    )
  ),
  mutant: Options.text("mutant").pipe(
    Options.optional,
    Options.withDescription(
      "plant a bug, which the check must find; R10 is short for R10-unconfirmed-read"
    )
  ),
  listMutants: Options.boolean("list-mutants").pipe(
    Options.withDescription("list the planted bugs of the model, without a check")
  ),
  trace: Options.text("trace").pipe(
    Options.optional,
    Options.withDescription(
      `write the traces to this file as JSON, or the first violation for ${Format.endings.join(", ")}`
    )
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/** Takes random runs instead of the search, until the time is up. */
const walked = (subject: Subject, seed: number, walks: number, budgetMillis: number) =>
  Effect.flatMap(Durations.makeStopwatch, (now) =>
    refusing((): Report<unknown> => {
      subject.run({ maxStates: 1 }) // refuses a model that cannot be checked
      const report = subject.walk(seed, { walks, isInterrupted: () => now() >= budgetMillis })
      return report.complete ? report : { ...report, end: "walks" }
    }))

/** Searches on several threads. */
const shared = (
  subject: Subject,
  work: Work,
  workers: number,
  sharing: Sharing,
  watch: Watch
): Effect.Effect<Report<unknown>, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const { threads, together } = yield* Effect.promise(() => import("./internal/check/threads.js"))
    const running = yield* refusing(() => subject.share(threads(work, workers), { ...sharing, turn: nextTurn }))
    return yield* together(running, watch.budgetMillis, watch.isQuiet)
  })

const ownBudgetMillis = 60_000

/** Returns the code that never ran: of the user's module, or of the claims of a model of the catalogue. */
const unreachedOf = ({ own }: Models, { predicates }: Subject): Effect.Effect<ReadonlyArray<Unreached>> =>
  Effect.promise(async () => {
    const { inClaims, inModule } = await import("./internal/check/branches.js")
    return own === undefined ? inClaims(predicates) : inModule(own.code)
  })

/**
 * Returns the command for these models.
 *
 * @category commands
 */
export const checkOf = (models: Models) =>
  Command.make("check", "Visit every reachable state of a model, and check its properties", {
    ...options,
    parameters: parameters(models)
  }, (given) =>
    Effect.gen(function*() {
      const entry = yield* entryOf(models, given.model)
      if (given.listMutants) return listMutants(entry, given.json)
      const mutant = yield* refusing(() =>
        Option.getOrUndefined(Option.map(given.mutant, (name) => mutantOf(entry, name)))
      )
      const elapsed = yield* Durations.makeStopwatch
      const before = process.cpuUsage()
      const values = yield* refusing(() => valuesOf(entry, given.parameters, mutant))
      const request = { parameters: given.parameters, mutant }
      const subject = yield* refusing(() => build(entry, request, checking(settingsOf(given))))
      const limits: Limits = {
        maxStates: given.maxStates,
        maxDepth: Option.getOrUndefined(given.maxDepth),
        maxBytes: given.maxMemory
      }
      const { seed, walks } = given
      if (walks !== undefined && given.workers > 1) {
        return yield* new BadInput({ message: "--workers: random runs are taken by one worker" })
      }
      const trace = Option.map(given.trace, (file) => ({ option: "--trace", file }))
      if (Option.isSome(trace)) yield* checkOutput(trace.value) // before the check, which may take long
      // a model that is still being written may have no end
      const budgetMillis = Option.getOrElse(
        given.budget,
        () => models.own === undefined ? Number.POSITIVE_INFINITY : ownBudgetMillis
      )
      const keeper = Option.getOrUndefined(Option.map(given.checkpoint, (file) => ({
        output: { option: "--checkpoint", file },
        // another version of the model has other states
        check: fingerprint({ version, code: models.own?.code, name: entry.name, values, mutant, ...settingsOf(given) })
      })))
      if (keeper !== undefined) yield* checkOutput(keeper.output)
      if ((given.coverage || keeper !== undefined) && (walks !== undefined || given.workers > 1)) {
        const option = given.coverage ? "--coverage" : "--checkpoint"
        return yield* new BadInput({ message: `${option}: needs a complete search by one worker` })
      }
      const watch = { budgetMillis, isQuiet: given.json }
      const hasBudget = Number.isFinite(budgetMillis)
      const endsAtViolation = mutant !== undefined || (hasBudget && keeper === undefined)
      const course = { endsAtViolation, seed: hasBudget && keeper === undefined ? seed : undefined }
      const report = yield* walks !== undefined
        ? walked(subject, seed, walks, budgetMillis)
        : given.workers === 1
        ? explore(subject, limits, watch, course, keeper)
        : shared(
          subject,
          { model: given.model, own: models.own?.code, ...request, settings: settingsOf(given) },
          given.workers,
          {
            ...limits,
            untilViolated: endsAtViolation
          },
          watch
        )
      const cpu = process.cpuUsage(before)
      const unreached = given.coverage ? yield* unreachedOf(models, subject) : []
      const summary = {
        model: entry.name,
        parameters: values,
        ...(mutant === undefined ? {} : { mutant }),
        ...countsOf(report, unreached),
        elapsedMillis: Math.round(elapsed()),
        cpuMillis: Math.round((cpu.user + cpu.system) / 1000)
      }
      if (Option.isSome(trace)) yield* writeText(trace.value, traceText(trace.value.file, subject, summary, report))
      if (given.json) printJson(summary)
      else people(summary, report, subject, unreached)
      const open = openOf(report)
      const thrown = report.failure === undefined ? [] : [`${report.failure.place} threw: ${report.failure.reason}`]
      if (open.length + thrown.length > 0) return yield* new CheckFailed({ message: [...thrown, ...open].join(", ") })
    }))

const listMutants = ({ mutants, name }: Entry, json: boolean): void => {
  const all = Object.entries(mutants).map(([mutant, description]) => ({ mutant, description }))
  if (json) printJson({ model: name, mutants: all })
  else for (const { description, mutant } of all) printLine(`${mutant}: ${description}`)
}
