/** The actions of `synod actors workflows` that repair an execution. */
import * as Effect from "effect/Effect"
import { actionOf, restartCaution } from "../../../contract/actors/executionTexts.js"
import { BadInput } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import { flag, maybe, remote } from "./action.js"
import { saying } from "./changes.js"
import { execution, nameOf, resolve } from "./executions.js"
import { report } from "./report.js"
import { table, word } from "./text.js"

export const signal = remote(
  "send a signal to an execution, as its webhook would have",
  {
    execution,
    name: Options.text("name").pipe(Options.withDescription("the name of the deferred")),
    value: maybe("value", "its value as JSON, unless it has none"),
    error: maybe("error", "let it fail with this JSON instead"),
    force: flag("force", "send it although the execution does not wait for it now")
  },
  (api, { error, execution, force, json, name, value }) =>
    value !== undefined && error !== undefined
      ? new BadInput({ message: "give --value or --error, and not both" })
      : Effect.flatMap(resolve(api, execution), (one) =>
        api.call("signalExecution", { ...one, name, json: value ?? error, isError: error !== undefined, force }).pipe(
          saying(json, `${nameOf(one)} has got the signal ${word(name)}.`, `${nameOf(one)} already has that signal.`)
        ))
)

const revision = maybe("revision", "act only if the execution still has this revision, which `show` prints")

export const retry = remote(
  "run the failed compensations of an execution again",
  { execution, revision, force: flag("force", "repeat a failed activity although a later one may have replaced it") },
  (api, { execution, force, json, revision }) =>
    Effect.flatMap(
      resolve(api, execution),
      (one) =>
        api.call("retryExecution", { ...one, force, revision }).pipe(saying(
          json,
          `${nameOf(one)} runs its failed compensations again.`,
          `${nameOf(one)} has no failed compensation, or it was retried or dismissed before.`
        ))
    )
)

export const dismiss = remote(
  "give up the failed compensations of an execution",
  { execution, revision, yes: flag("yes", "confirm it; they cannot be retried afterwards") },
  (api, { execution, json, revision, yes }) =>
    yes
      ? Effect.flatMap(resolve(api, execution), (one) =>
        api.call("dismissExecution", { ...one, revision }).pipe(
          saying(json, `${nameOf(one)} is dismissed.`, `${nameOf(one)} needs no attention.`)
        ))
      : new BadInput({ message: "a dismissed compensation never runs, so do its work by hand; confirm it with --yes" })
)

export const restart = remote(
  "show how a failed execution would run again; with --revision, restart it",
  {
    execution,
    from: maybe("from", "the activity; defaults to the first that was compensated, or to the one that has failed"),
    undone: Options.text("undone").pipe(
      Options.repeated,
      Options.withDescription("an activity that was undone, or `none`; repeat it for each one")
    ),
    revision: maybe("revision", "confirm the preview that has printed this revision")
  },
  (api, { execution, from, json, revision, undone: names }) =>
    Effect.gen(function*() {
      const undone = names.length === 0 ? undefined : names.length === 1 && names[0] === "none" ? [] : names
      const one = yield* resolve(api, execution)
      if (revision !== undefined) {
        return yield* api.call("restartExecution", { ...one, from, undone, revision }).pipe(
          saying(json, `${nameOf(one)} is restarted.`, `${nameOf(one)} was restarted before.`)
        )
      }
      const preview = yield* api.call("previewRestart", { ...one, from, undone })
      report(json, preview, [
        `${nameOf(one)} would restart ${preview.from === null ? "after its last step" : `from ${word(preview.from)}`}.`,
        "",
        ...table(
          ["STEP", "OUTCOME", "AT THE RESTART"],
          preview.steps.map((step) => [`${step.kind} ${word(step.name)}`, step.outcome, actionOf(step)])
        ),
        "",
        ...preview.parents.map((parent) => `Its parent ${nameOf(parent)} has failed too. Repair that one afterwards.`),
        restartCaution,
        `Nothing has changed. To restart it, repeat this command with --revision ${word(preview.revision)}`
      ])
    })
)
