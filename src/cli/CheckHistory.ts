/** `synod check-history FILE...` judges recorded histories. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import process from "node:process"
import { getHeapStatistics } from "node:v8"
import { isStandardInput, nameOf, readText } from "../cluster/input/files.js"
import { printedOptions } from "../cluster/input/printedCommand.js"
import * as Microtask from "../fibers/Microtask.js"
import { checkFile, consistencies, type FileResult, models, parseValue } from "../lab/consistency/CheckFile.js"
import { formats, ImportError } from "../lab/consistency/Import.js"
import * as Durations from "../time/Durations.js"
import { BadInput, CheckFailed, Undecided } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { choice, integer } from "./internal/arguments/options.js"
import { printJson, printLine, quoted } from "./Output.js"

const options = {
  files: Options.argument("FILE").pipe(
    Options.repeated,
    Options.atLeastOne,
    Options.withDescription("file with a history, or - for standard input")
  ),
  format: choice("format", formats).pipe(
    Options.withDescription(
      "format of the files; jepsen-edn is Jepsen's history.edn or history.txt, and jepsen-json is the same in JSON"
    )
  ),
  model: choice("model", models).pipe(
    Options.withDescription(
      "object that the clients used; for transactions kv or list-append; a register with keys is one object for each key"
    )
  ),
  consistency: choice("consistency", consistencies).pipe(
    Options.withDefault("linearizable" as const),
    Options.withDescription(
      "expected consistency; defaults to linearizable, which means strict serializability for transactions; the levels from serializable on are for transactions"
    )
  ),
  initial: Options.text("initial").pipe(
    Options.withValue("value"),
    Options.parse((text) => {
      const value = parseValue(text)
      return value === undefined
        ? Options.refuse(`--initial: ${JSON.stringify(text)} has digits that a double would lose`)
        : Result.succeed(value)
    }),
    Options.optional,
    Options.withDescription(
      "initial value of a register, or of each key: a number, true, false, nil or a string; defaults to nil, and to \"\" for porcupine-kv"
    )
  ),
  over: choice("over", ["format", "operations", "transactions"]).pipe(
    Options.withDefault("format" as const),
    Options.withDescription("what the consistency applies to; defaults to transactions if the format has them")
  ),
  budget: integer("budget", { min: 1, max: 86_400_000 }).pipe(
    Options.withDefault(60_000),
    Options.withDescription(
      "time limit for each file in milliseconds; defaults to 60000; the verdict is then unknown"
    )
  ),
  core: Options.boolean("core").pipe(
    Options.withDescription("find the smallest part of a history that is not linearizable")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object for each file"))
}

const summary =
  "Judge recorded histories. Exit status: 0 = every history has the level; 1 = one of them violates it; 2 = bad input or bad usage; 3 = none violates it, but one could not be judged: its verdict is unknown (the budget or the memory was spent, or the level needs what the history lacks), or no operation of it completed."

/**
 * The command.
 *
 * @category commands
 */
export const checkHistory = Command.make("check-history", summary, options, (given) =>
  Effect.gen(function*() {
    const initial = Option.getOrUndefined(given.initial)
    const counts = { inconsistent: 0, undecided: 0 }
    for (const file of given.files) {
      const budget = yield* Durations.makeStopwatch
      const text = yield* Effect.timeoutOrElse(Microtask.disconnect(readText(file)), {
        duration: given.budget,
        orElse: () => Effect.undefined
      })
      // a pending read would keep the process alive until its writer ends
      if (text === undefined && isStandardInput(file)) process.stdin.destroy()
      const elapsed = yield* Durations.makeStopwatch
      const before = process.cpuUsage()
      const result = text === undefined ? unread : checkFile(text, {
        format: given.format,
        model: given.model,
        consistency: given.consistency,
        ...(initial === undefined ? {} : { initial }),
        ...(given.over === "format" ? {} : { over: given.over }),
        ...(given.core ? { core: CORE_STEPS } : {}),
        steps: Number.MAX_SAFE_INTEGER,
        isInterrupted: () => budget() > given.budget || isHeapFull()
      })
      if (result instanceof ImportError) {
        return yield* new BadInput({
          message: `${nameOf(file)}: ${result.message}${adviceFor(text ?? "", given.format)}`
        })
      }
      const cpu = process.cpuUsage(before)
      const note = noteOn(result, given)
      const report = {
        file,
        verdict: result.verdict,
        operations: result.operations,
        ...(result.over === "transactions" ? { over: result.over } : {}),
        ...evidence(result),
        ...(result.keys?.length === 1 ? { key: result.keys[0] } : {}),
        ...(result.lines === undefined ? {} : { keys: result.keys, lines: result.lines }),
        ...(note === undefined ? {} : { note }),
        elapsedMillis: Math.round(elapsed()),
        cpuMillis: Math.round((cpu.user + cpu.system) / 10) / 100
      }
      if (given.json) printJson(report)
      else {
        printLine(
          `${file}: ${report.verdict}${
            sentenceOf(result)
          }, ${report.operations} ${result.over}, ${report.cpuMillis} ms of CPU${placeOf(result)}${
            note === undefined ? "" : `: ${note}`
          }`
        )
      }
      if (result.verdict === "inconsistent") counts.inconsistent++
      else if (result.verdict === "unknown" || result.isVacuous === true) counts.undecided++
    }
    const of = `of ${given.files.length} histories`
    const undecided = `${counts.undecided} ${of} could not be judged`
    if (counts.inconsistent > 0) {
      const failed = `${counts.inconsistent} ${of} are not ${given.consistency}`
      return yield* new CheckFailed({ message: counts.undecided === 0 ? failed : `${failed}, ${undecided}` })
    }
    if (counts.undecided > 0) return yield* new Undecided({ message: undecided })
  }))

/** Node ends a process with a full heap, without naming the file. */
const isHeapFull = (): boolean => {
  const { heap_size_limit: limit, used_heap_size: used } = getHeapStatistics()
  return used > 0.85 * limit
}

/** The file did not arrive within the time limit. */
const unread: FileResult = { verdict: "unknown", operations: 0, steps: 0, reason: "interrupted", over: "operations" }

/** Maximum number of steps to find the smallest failing part: a few seconds. */
const CORE_STEPS = 5_000_000

/**
 * Returns the evidence for a verdict. Only linearizability has a prefix, because the other levels do not use real time.
 */
const evidence = (result: FileResult): object => {
  if (result.verdict === "consistent") return {}
  if (result.verdict === "unknown") return { reason: result.reason, steps: result.steps }
  if ("violation" in result) {
    const { anomalies, ruledOut, violation } = result
    return { violation, ...(anomalies === undefined ? {} : { anomalies: anomalies.map(({ name }) => name), ruledOut }) }
  }
  return {
    longestPrefix: result.longestPrefix,
    blocked: result.blocked,
    ...(result.core === undefined ? {} : { core: result.core })
  }
}

const sentenceOf = (result: FileResult): string => {
  if (result.verdict === "consistent") return ""
  if (result.verdict === "unknown") return ` (${result.reason})`
  if (!("violation" in result)) {
    const { core } = result
    if (core === undefined) return ""
    return ` (operations ${few(core.operations)}${
      core.optional.length === 0 ? "" : `, whether or not ${few(core.optional)}`
    })`
  }
  const { operations, pattern } = result.violation
  return ` (${result.anomalies?.[0]?.name ?? pattern}: ${few(operations)})`
}

const placeOf = (result: FileResult): string => {
  const { keys = [], lines } = result
  if (lines === undefined) return ""
  const named = `${keys.slice(0, 9).map(quoted).join(", ")}${keys.length > 9 ? ", ..." : ""}`
  const key = keys.length === 0 ? "" : `${keys.length === 1 ? "key" : "keys"} ${named}, `
  // a whole history may be one line
  if (lines.length === 1 && "blocked" in result) return `; see ${key}line ${lines[0]}, operation ${result.blocked}`
  return `; see ${key}${lines.length === 1 ? "line" : "lines"} ${few(lines)}`
}

/** Both of Jepsen's formats and ours look alike. */
const adviceFor = (text: string, format: string): string => {
  const start = text.slice(0, 4096)
  const isJepsen = /^[\s[]*\{\s*"/.test(start) && (format !== "synod" || /"index"|"nemesis"|"ok"\s*,\s*"f"/.test(start))
  const likely = isJepsen ? "jepsen-json" : format === "synod" && /\{\s*:\w/.test(start) ? "jepsen-edn" : format
  return likely === format ? "" : `; for a history of Jepsen, use --format ${likely}`
}

const few = (ids: ReadonlyArray<number>): string => `${ids.slice(0, 9).join(", ")}${ids.length > 9 ? ", ..." : ""}`

/** Returns advice for a verdict that may be misleading. */
const noteOn = (
  result: FileResult,
  given: { readonly budget: number; readonly consistency: string }
): string | undefined => {
  if (result.verdict === "unknown") return reasonOf(result, given)
  if (result.isVacuous === true) return "no operation completed, so the history is no evidence"
  const { earlier, unread, unwritten } = result
  const notes: Array<string> = []
  if (unread !== undefined) notes.push(`the field ${JSON.stringify(unread.field)} of line ${unread.line} is not read`)
  if (earlier !== undefined) {
    notes.push(
      `line ${earlier} has an earlier time than the entry before it; the order of the entries counts, ` +
        "so sort them by time if the clients were recorded separately"
    )
  } else if (unwritten !== undefined) {
    const { operation, value } = unwritten
    const text = typeof value === "string" ? JSON.stringify(value) : String(value)
    notes.push(
      `operation ${operation} read ${text}, which no operation wrote; if that is the initial value, add ` +
        printedOptions({ initial: text })
    )
  }
  return notes.length === 0 ? undefined : notes.join("; ")
}

const reasonOf = (
  result: Extract<FileResult, { readonly verdict: "unknown" }>,
  { budget, consistency }: { readonly budget: number; readonly consistency: string }
): string => {
  const open = "undecided" in result ? result.undecided : 0
  const objects = open === 0 ? "" : open === 1 ? ", with one object undecided" : `, with ${open} objects undecided`
  const tried = `after ${result.steps} steps${objects}`
  const operation = "at" in result ? `operation ${result.at}` : "an operation"
  switch (result.reason) {
    case "interrupted":
      return isHeapFull()
        ? `Node's memory was used up ${tried}; more of it (NODE_OPTIONS=--max-old-space-size=MIB) may decide`
        : `the budget of ${budget} ms was spent ${tried}; a larger --budget may decide`
    case "memory":
      return `the search needs more memory than its limit of 512 MiB, ${tried}`
    case "steps":
      return `the search gave up ${tried}`
    case "values":
      return `${operation} met a value that was written more than once, and ${consistency} needs to know which write it saw`
    case "operation":
      return `${operation} is not a read, a write or a cas that succeeded, and ${consistency} can be judged ` +
        "only for these"
    case "quiescence":
      return "nothing was read after the last update"
    case "order":
      return `line ${result.earlier} has an earlier time than the entry before it; the verdict depends on the order ` +
        "of the entries, so sort them by time, or remove the times if the order is right"
    case "empty":
      return "the file has no entries, so it is no evidence"
  }
}
