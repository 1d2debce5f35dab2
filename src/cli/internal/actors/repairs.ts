/** The actions of `synod actors workflows` that steer or repair an execution, or all that match filters. */
import * as Effect from "effect/Effect"
import type { Input } from "../../../cluster/contract/actors/api.js"
import type { ExecutionName, RestartPreview } from "../../../cluster/contract/actors/executions.js"
import { actionOf, ifBlocked, restartCaution } from "../../../cluster/contract/actors/executionTexts.js"
import { compensationText } from "../../../cluster/contract/actors/repairTexts.js"
import { printedOptions } from "../../../cluster/input/printedCommand.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import { flag, maybe, remote } from "./action.js"
import { saying } from "./changes.js"
import type { Api, Problem } from "./connection.js"
import { execution, nameOf, resolve } from "./executions.js"
import { executionFilters } from "./filters.js"
import { again, type Manner, nameOrFilters, rate, repairMany, yes } from "./many.js"
import { report } from "./report.js"
import { table, word } from "./text.js"

const target = nameOrFilters(execution, Options.all(executionFilters))

const cautions: Partial<Record<Input<"repairExecutions">["action"], string>> = {
  restart: restartCaution,
  dismiss: "A dismissed compensation never runs, so do its work by hand.",
  terminate: "Terminating them skips their compensations, and cannot be undone."
}

const repairExecutions = (
  api: Api,
  given: Manner & { readonly again?: number | undefined },
  input: Input<"repairExecutions">
) =>
  repairMany(given, {
    action: input.action,
    noun: "execution",
    caution: cautions[input.action],
    call: (request) => api.call("repairExecutions", { ...input, again: given.again, ...request })
  })

/** Adds the cause of a block, or null. Read it before a change, which makes the execution `running` for a moment. */
const withBlock = (api: Api, given: Parameters<typeof resolve>[1]) =>
  Effect.flatMap(
    resolve(api, given),
    (name) =>
      Effect.map(
        api.call("execution", { ...name, limit: 1 }),
        ({ cause, status }) => [name, status === "blocked" ? cause : null] as const
      )
  )

const saidOf = (name: ExecutionName, json: boolean, cause: string | null, changed: string, unchanged: string) =>
  Effect.map((answer: { readonly changed: boolean }) =>
    report(json, answer, [
      `${nameOf(name)} ${answer.changed ? changed : unchanged}`,
      ...cause === null ? [] : table([], [["Cause", cause]])
    ])
  )

export const interrupt = remote(
  "end an execution after its running activities, and run its compensations",
  { target, yes, rate },
  (api, { target, ...given }) =>
    "filters" in target
      ? repairExecutions(api, given, { ...target.filters, action: "interrupt" })
      : Effect.flatMap(withBlock(api, target.name), ([name, cause]) =>
        api.call("interruptExecution", name).pipe(saidOf(
          name,
          given.json,
          cause,
          cause === null ? "is being interrupted." : ifBlocked.interrupt,
          cause === null
            ? "has ended, or is already being interrupted."
            : "was interrupted before, and stays blocked until its cause is removed."
        )))
)

export const terminate = remote(
  "end an execution and its children at once, without compensations",
  { target, yes: flag("yes", "confirm it; what the execution has done is not undone"), rate },
  (api, { target, ...given }) =>
    "filters" in target
      ? repairExecutions(api, given, { ...target.filters, action: "terminate" })
      : Effect.flatMap(resolve(api, target.name), (name) =>
        given.yes
          ? api.call("terminateExecution", name).pipe(
            saying(given.json, `${nameOf(name)} is terminated.`, `${nameOf(name)} has already ended.`)
          )
          : new BadInput({
            message: `terminating ${nameOf(name)} skips its compensations, and cannot be undone; confirm it with --yes`
          }))
)

export const resume = remote(
  "run a suspended or blocked execution again",
  {
    target,
    force: flag("force", "skip recorded work, or repeat calls, as the cause of its block offers"),
    yes,
    rate,
    again
  },
  (api, { target, ...given }) =>
    "filters" in target
      ? repairExecutions(api, given, { ...target.filters, action: "resume" })
      : Effect.flatMap(
        withBlock(api, target.name),
        ([name, cause]) =>
          api.call("resumeExecution", { ...name, force: given.force }).pipe(saidOf(
            name,
            given.json,
            cause,
            cause === null ? "runs again." : ifBlocked.resume,
            "is neither suspended nor blocked."
          ))
      )
)

export const signal = remote(
  "send a signal to an execution, as its webhook would have",
  {
    target,
    name: Options.text("name").pipe(Options.withDescription("the name of the deferred")),
    value: maybe("value", "its value as JSON, unless it has none"),
    error: maybe("error", "let it fail with this JSON instead"),
    force: flag("force", "send it although the execution does not wait for it now"),
    yes,
    rate
  },
  (api, { error, name, target, value, ...given }) => {
    if (value !== undefined && error !== undefined) {
      return new BadInput({ message: "give --value or --error, and not both" })
    }
    const signal = { name, json: value ?? error, isError: error !== undefined }
    return "filters" in target
      ? repairExecutions(api, given, { ...target.filters, ...signal, action: "signal" })
      : Effect.flatMap(
        resolve(api, target.name),
        (one) =>
          api.call("signalExecution", { ...one, ...signal, force: given.force }).pipe(
            saying(
              given.json,
              `${nameOf(one)} has got the signal ${word(name)}.`,
              `${nameOf(one)} already has that signal.`
            )
          )
      )
  }
)

const revision = maybe("revision", "act only if the execution still has this revision, which `show` prints")

export const retry = remote(
  "run the failed compensations of an execution again",
  {
    target,
    revision,
    force: flag("force", "repeat a failed activity although a later one may have replaced it"),
    yes,
    rate,
    again
  },
  (api, { target, ...given }) =>
    "filters" in target
      ? repairExecutions(api, given, { ...target.filters, action: "retry" })
      : Effect.flatMap(
        resolve(api, target.name),
        (one) =>
          api.call("retryExecution", { ...one, force: given.force, revision: given.revision }).pipe(saying(
            given.json,
            `${nameOf(one)} runs its failed compensations again.`,
            `${nameOf(one)} has no failed compensation, or it was retried or dismissed before.`
          ))
      )
)

export const dismiss = remote(
  "give up the failed compensations of an execution",
  { target, revision, yes: flag("yes", "confirm it; they cannot be retried afterwards"), rate },
  (api, { target, ...given }) => {
    if ("filters" in target) return repairExecutions(api, given, { ...target.filters, action: "dismiss" })
    return given.yes
      ? Effect.flatMap(
        resolve(api, target.name),
        (one) =>
          api.call("dismissExecution", { ...one, revision: given.revision }).pipe(
            saying(given.json, `${nameOf(one)} is dismissed.`, `${nameOf(one)} needs no attention.`)
          )
      )
      : new BadInput({ message: "a dismissed compensation never runs, so do its work by hand; confirm it with --yes" })
  }
)

const compensationLines = ({ compensations }: RestartPreview): ReadonlyArray<string> => {
  if (compensations === undefined) return []
  const lines = compensations.map((one) => compensationText(one, word))
  return lines.length === 0
    ? ["No compensation has run.", ""]
    : ["Already run:", ...lines.map((line) => `  ${line}`), ""]
}

const previewLines = (name: ExecutionName, preview: RestartPreview): ReadonlyArray<string> => [
  `${nameOf(name)} would restart ${preview.from === null ? "after its last step" : `from ${word(preview.from)}`}.`,
  "",
  ...table(
    ["STEP", "OUTCOME", "AT THE RESTART"],
    preview.steps.map((step) => [`${step.kind} ${word(step.name)}`, step.outcome, actionOf(step)])
  ),
  "",
  ...compensationLines(preview),
  ...preview.parents.map((parent) => `Its parent ${nameOf(parent)} has failed too. Repair that one afterwards.`),
  restartCaution,
  `Nothing has changed. To restart it, repeat this command with ${printedOptions({ revision: preview.revision })}`
]

/** The node's refusal names no option, because the inspector shows it too. */
const withUndoneHint = (problem: Problem): Problem =>
  problem._tag === "Undecided" ? problem : new (problem._tag === "BadInput" ? BadInput : CheckFailed)({
    message: `${problem.message}. A restart needs --undone NAME for each undone activity, or --undone none`
  })

export const restart = remote(
  "show how a failed execution would run again; with --revision, restart it",
  {
    target,
    from: maybe("from", "the activity; defaults to the first that was compensated, or to the one that has failed"),
    undone: Options.text("undone").pipe(
      Options.repeated,
      Options.withDescription("an activity that was undone, or `none`; repeat it for each one")
    ),
    revision: maybe("revision", "confirm the preview that has printed this revision"),
    force: flag("force", "restart although --undone disagrees with what the history shows"),
    yes,
    rate,
    again
  },
  (api, { from, target, undone: names, ...given }) =>
    Effect.gen(function*() {
      const { json, revision } = given
      const undone = names.length === 0 ? undefined : names.length === 1 && names[0] === "none" ? [] : names
      if ("filters" in target) {
        return yield* repairExecutions(api, given, { ...target.filters, from, undone, action: "restart" })
      }
      const one = yield* resolve(api, target.name)
      const input = { ...one, from, undone, force: given.force }
      if (revision !== undefined) {
        return yield* api.call("restartExecution", { ...input, revision }).pipe(
          saying(json, `${nameOf(one)} is restarted.`, `${nameOf(one)} was restarted before.`)
        )
      }
      const preview = yield* api.call("previewRestart", input)
      report(json, preview, previewLines(one, preview))
    }).pipe(Effect.mapError((problem) => names.length === 0 ? withUndoneHint(problem) : problem))
)
