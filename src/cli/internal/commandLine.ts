/** The commands of `synod`, and how a run of one ends. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as LogLevel from "effect/LogLevel"
import * as Option from "effect/Option"
import * as References from "effect/References"
import * as Result from "effect/Result"
import process from "node:process"
import { reasonOf } from "../../cluster/input/systemErrors.js"
import { version } from "../../core/internal/version.js"
import { BadInput, CheckFailed, Undecided } from "../Errors.js"
import { loggerLayer, oneLine, printLine } from "../Output.js"
import type { Command } from "./arguments/command.js"
import { sorted } from "./arguments/command.js"
import type { Chooser } from "./arguments/help.js"
import { suggestion } from "./arguments/nearest.js"
import type { Models } from "./models/modelOptions.js"
import { overview } from "./overview.js"
import { ended, PipeClosed, watchProcess } from "./process/exit.js"
import { missingPackageIn } from "./process/packages.js"

/** A command, and what its help says of the first argument. */
interface Loaded {
  readonly command: Command
  readonly chooser?: Chooser
  /** The command for every model, if only one was loaded. It can say which model has an option. */
  readonly whole?: () => Promise<Loaded>
}

/** Returns a command for the models of the catalogue, or for that of a file which its words name. */
const withModels = async (
  words: ReadonlyArray<string>,
  make: (models: Models) => Command,
  ...others: ReadonlyArray<"Check">
): Promise<Loaded> => {
  const { catalogue, chooser, modelsFor } = await import("./models/modelOptions.js")
  const loaded = (models: Models): Loaded => ({ command: make(models), chooser: chooser(models) })
  const models = await orThrow(modelsFor(words, ["Model", ...others]))
  if (models.check) return { command: (await import("../CheckActors.js")).checkActorsOf(models.check, words) }
  const whole = async () => loaded({ entries: await orThrow(catalogue), own: undefined })
  return { ...loaded(models), ...(models.own === undefined && models.entries.length === 1 ? { whole } : {}) }
}

const orThrow = async <A, E>(effect: Effect.Effect<A, E>): Promise<A> => {
  const result = await Effect.runPromise(Effect.result(effect))
  if (Result.isFailure(result)) throw result.failure
  return result.success
}

/** Each command is loaded on request, because loading all of them takes longer than many commands run. */
const commands = {
  demo: async (words: ReadonlyArray<string>): Promise<Loaded> => {
    const has = (name: string) => words.some((word, at) => word === name && words[at - 1] !== "--history")
    if (has("bank")) return { command: (await import("../DemoBank.js")).demoBank }
    return { command: has("shop") ? (await import("../DemoShop.js")).demoShop : (await import("../Demo.js")).demo }
  },
  actors: (words: ReadonlyArray<string>) =>
    import("../Actors.js").then(({ actorsOf, chooserOf }): Loaded => ({
      command: actorsOf(words),
      chooser: chooserOf(words)
    })),
  node: () => import("../Node.js").then(({ node }): Loaded => ({ command: node })),
  admin: (words: ReadonlyArray<string>) =>
    import("../Admin.js").then(({ adminOf, chooserOf }): Loaded => ({
      command: adminOf(words),
      chooser: chooserOf(words)
    })),
  simulate: async (words: ReadonlyArray<string>): Promise<Loaded> => {
    const [{ simulateOf }, { chooser, scenariosFor }] = await Promise.all([
      import("../Simulate.js"),
      import("./models/scenarioOptions.js")
    ])
    const scenarios = await orThrow(scenariosFor(words))
    return { command: simulateOf(scenarios), chooser: chooser(scenarios) }
  },
  replay: () => import("../Replay.js").then(({ replay }): Loaded => ({ command: replay })),
  shrink: () => import("../Shrink.js").then(({ shrink }): Loaded => ({ command: shrink })),
  check: async (words: ReadonlyArray<string>): Promise<Loaded> => {
    // V8 counts only what is loaded afterwards
    if (asks(words, "--coverage")) (await import("./check/branches.js")).begin()
    return withModels(words, (await import("../Check.js")).checkOf, "Check")
  },
  explore: async (words: ReadonlyArray<string>) => withModels(words, (await import("../Explore.js")).exploreOf),
  verify: async (words: ReadonlyArray<string>): Promise<Loaded> => {
    const [{ verifyOf }, { chooser, subjectsFor }] = await Promise.all([
      import("../Verify.js"),
      import("./models/subjectOptions.js")
    ])
    const subjects = await orThrow(subjectsFor(words))
    return { command: verifyOf(subjects), chooser: chooser(subjects) }
  },
  theory: () => import("../Theory.js").then(({ theory }): Loaded => ({ command: theory })),
  "check-history": () => import("../CheckHistory.js").then(({ checkHistory }): Loaded => ({ command: checkHistory })),
  sort: () => import("../Sort.js").then(({ sort }): Loaded => ({ command: sort })),
  graph: () => import("../Graph.js").then(({ graph }): Loaded => ({ command: graph })),
  bench: () => import("../Bench.js").then(({ benchCommand }): Loaded => ({ command: benchCommand }))
}

type Name = keyof typeof commands

const names = Object.keys(commands) as ReadonlyArray<Name>

/** A module of the user that cannot be used is bad input. Any other error is a defect. */
const load = (name: Name, words: ReadonlyArray<string>): Effect.Effect<Loaded, BadInput> =>
  Effect.tryPromise({
    try: () => commands[name](words),
    catch: (error) => {
      if (error instanceof BadInput) return error
      throw error
    }
  })

/** Whether the words ask for help, or for another option of every command. */
const asks = (words: ReadonlyArray<string>, ...flags: ReadonlyArray<string>): boolean => {
  const end = words.indexOf("--")
  return (end < 0 ? words : words.slice(0, end)).some((word) => flags.includes(word.split("=")[0]!))
}

const levels: { readonly [word: string]: LogLevel.LogLevel } = {
  all: "All",
  trace: "Trace",
  debug: "Debug",
  info: "Info",
  warning: "Warn",
  error: "Error",
  fatal: "Fatal",
  none: "None"
}

/** Runs a command with the options of every command, which may come before its name. */
const runNamed = (
  name: Name,
  words: ReadonlyArray<string>,
  { chooser, command, whole }: Loaded
): Effect.Effect<void, unknown> =>
  Effect.gen(function*() {
    if (asks(words, "--help", "-h")) {
      const chosen = words.find((word) => chooser?.about(word) !== undefined)
      const { ofCommand } = yield* Effect.promise(() => import("./arguments/help.js"))
      return printLine(ofCommand(command, chooser, chosen))
    }
    const given = sorted(name, command.described, words)
    const read = Result.flatMap(given, command.read)
    if (Result.isSuccess(given) && given.success.options.get("version")?.[0] === "true") return printLine(version)
    if (Result.isFailure(read)) {
      return whole === undefined
        ? yield* new BadInput({ message: read.failure.line })
        : yield* runNamed(name, words, yield* Effect.promise(whole))
    }
    const [wanted] = Result.getOrThrow(given).options.get("log-level") ?? []
    if (wanted === undefined) return yield* read.success
    const level = levels[wanted.toLowerCase()]
    return level === undefined
      ? yield* new BadInput({ message: `--log-level is one of ${Object.keys(levels).join(", ")}; got ${wanted}` })
      : yield* Effect.provideService(read.success, References.MinimumLogLevel, level)
  })

const program = ([, , ...words]: ReadonlyArray<string>): Effect.Effect<void, unknown> =>
  Effect.gen(function*() {
    const isName = (word: string): word is Name => names.some((name) => name === word)
    // only options of every command come before its name
    const at = words.findIndex((word, at) => !word.startsWith("-") && words[at - 1] !== "--log-level")
    const first = words[at]
    if (first === undefined && asks(words, "--version")) return printLine(version)
    if (first !== undefined && isName(first)) {
      const others = words.toSpliced(at, 1)
      return yield* runNamed(first, others, yield* load(first, others))
    }
    if (first === undefined || asks(words, "--help", "-h")) {
      return printLine(overview)
    }
    const message = `no command ${JSON.stringify(first)}${suggestion(first, names)}`
    return yield* new BadInput({ message: `${message}; the commands: ${names.join(", ")}` })
  })

/** Returns the exit status of a run, and the line that explains it. */
const verdict = (exit: Exit.Exit<void, unknown>): { readonly status: number; readonly line?: string } => {
  if (Exit.isSuccess(exit)) return { status: 0 }
  const failure = Cause.findErrorOption(exit.cause)
  if (Option.isNone(failure)) {
    const defect = Cause.squash(exit.cause)
    const missing = missingPackageIn(defect)
    return missing === undefined ? { status: 1, line: reasonOf(defect) } : { status: 2, line: missing }
  }
  const error = failure.value
  if (error instanceof PipeClosed) return { status: pipeStatus }
  if (error instanceof CheckFailed) return { status: 1, line: error.message }
  if (error instanceof Undecided) return { status: 3, line: error.message }
  return { status: 2, line: error instanceof Error ? error.message : String(error) }
}

/** The status with which a shell reports a program that SIGPIPE ended. */
const pipeStatus = 141

/** Returns the exit status, and prints the line on standard error. */
const finish = (exit: Exit.Exit<void, unknown>): number => {
  const { line, status } = verdict(exit)
  if (line !== undefined && line !== "") process.stderr.write(`synod: ${oneLine(line)}\n`)
  return status
}

/** Runs a command with these words, which follow the first two of `process.argv`. Returns its exit status. */
export const run = async (words: ReadonlyArray<string>): Promise<number> =>
  finish(await Effect.runPromiseExit(Effect.raceFirst(Effect.provide(program(words), loggerLayer), ended)))

/** Runs the command of this process. */
export const main = async (): Promise<void> => {
  watchProcess()
  process.exitCode = await run(process.argv)
  // the reader may leave while output is still being written
  if (process.exitCode === 0) process.exitCode = finish(await Effect.runPromiseExit(ended))
}
