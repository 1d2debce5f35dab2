/** The actions of `synod actors` that change actors. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { generatedKey } from "../../../actor/declare/internal/generatedKeys.js"
import type { Input } from "../../../cluster/contract/actors/api.js"
import { readText } from "../../../cluster/input/files.js"
import { printedOptions } from "../../../cluster/input/printedCommand.js"
import { BadInput, CheckFailed, Undecided } from "../../Errors.js"
import * as Output from "../../Output.js"
import * as Options from "../arguments/inputs.js"
import { actor, flag, maybe, remote } from "./action.js"
import type { Api } from "./connection.js"
import { failureFilters } from "./filters.js"
import { again, type Manner, nameOrFilters, rate, repairMany, yes } from "./many.js"
import { report } from "./report.js"
import { nameOf, word } from "./text.js"

/** JSON, or where it is: `@FILE`, or `-` for standard input. */
const jsonOf = (text: string): Effect.Effect<string, BadInput> =>
  text === "-" || text.startsWith("@") ? readText(text.replace(/^@/, "")) : Effect.succeed(text)

export const saying = (json: boolean, changed: string, unchanged = changed) =>
  Effect.map((answer: { readonly changed: boolean }) => report(json, answer, [answer.changed ? changed : unchanged]))

export const ask = remote("send a message, and print the answer; JSON has its fields, and may be @FILE or -", {
  ...actor,
  tag: Options.argument("MESSAGE"),
  fields: Options.argument("JSON").pipe(Options.withDefault("{}")),
  key: maybe("idempotency-key", "a message with the same key is executed only once; defaults to a new key")
}, (api, { fields, id, json, key: given, tag, type }) =>
  Effect.gen(function*() {
    const key = given ?? generatedKey((yield* Random.next).toString(36).slice(2))
    const answer = yield* Effect.catchTag(
      api.call("ask", { type, id, tag, json: yield* jsonOf(fields), key }),
      "Undecided",
      ({ message }) =>
        new Undecided({ message: `${message}; repeat it safely with ${printedOptions({ "idempotency-key": key })}` })
    )
    report(json, answer, answer.json === null ? [] : [answer.json])
    if (answer.outcome === "failed") return yield* new CheckFailed({ message: `${word(tag)} has failed` })
  }))

export const setState = remote("replace the state of an actor; JSON may be @FILE or -", {
  ...actor,
  state: Options.argument("JSON"),
  revision: Options.text("revision").pipe(
    Options.withDescription("the revision that `describe` has shown; a state that has changed since is not replaced")
  )
}, (api, given) =>
  Effect.flatMap(jsonOf(given.state), (json) => api.call("setState", { ...given, json })).pipe(
    saying(given.json, `${nameOf(given)} has the new state.`)
  ))

export const interrupt = remote(
  "interrupt the running step of an actor",
  { ...actor, step: maybe("step", "only this step, as `describe` names it") },
  (api, given) =>
    api.call("interrupt", given).pipe(saying(
      given.json,
      `The step of ${nameOf(given)} is interrupted.`,
      `${nameOf(given)} ${given.step === undefined ? "runs no step" : "does not run that step"}.`
    ))
)

export const pause = remote(
  "stop an actor from handling messages",
  actor,
  (api, given) =>
    api.call("pause", given).pipe(
      saying(given.json, `${nameOf(given)} is paused.`, `${nameOf(given)} was already paused.`)
    )
)

export const resume = remote(
  "let a paused actor go on",
  actor,
  (api, given) =>
    api.call("resume", given).pipe(saying(given.json, `${nameOf(given)} goes on.`, `${nameOf(given)} was not paused.`))
)

export const resumeStore = remote(
  "start the jobs, reminders, workflows and queue items of a store that was restored as paused",
  {},
  (api, { json }) =>
    api.call("resumeStore", {}).pipe(
      saying(json, "Jobs, reminders, workflows and queue items run again.", "The store was not paused.")
    )
)

const target = nameOrFilters(
  Options.argument("KEY").pipe(Options.repeated, Options.atLeastOne),
  Options.all(failureFilters)
)

const keyHint = "KEY is one that `dead-letters`, `describe`, `due` or `status` shows. " +
  "For the key of a task, use `synod actors task describe` or `task cancel`."

/** It stops at the first refusal, so that no later dead letter passes the refused one. */
const forKeys = <E>(
  given: { readonly json: boolean; readonly keys: ReadonlyArray<string> },
  [verb, done]: readonly [string, string],
  change: (key: string) => Effect.Effect<{ readonly changed: boolean }, E>
) =>
  Effect.gen(function*() {
    let isAnyMissing = false
    for (const key of given.keys) {
      const { changed } = yield* change(key)
      report(given.json, { key, changed }, [`${key}: ${changed ? done : `nothing to ${verb}`}`])
      isAnyMissing ||= !changed
    }
    if (isAnyMissing && !given.json) Output.printNote(keyHint)
  })

const repairLetters = (
  api: Api,
  given: Manner & { readonly again?: number | undefined },
  input: Input<"repairDeadLetters">
) =>
  repairMany(given, {
    action: input.action,
    noun: "dead letter",
    caution: input.action === "discard" ? "You cannot get them back." : undefined,
    call: (request) => api.call("repairDeadLetters", { ...input, again: given.again, ...request })
  })

export const discard = remote(
  "delete sends, jobs, reminders or dead letters; with filters, all dead letters that match",
  { target, yes, rate },
  (api, { target, ...given }) =>
    "filters" in target
      ? repairLetters(api, given, { ...target.filters, action: "discard" })
      : forKeys({ ...given, keys: target.name }, ["discard", "discarded"], (key) => api.call("discard", { key }))
)

export const retry = remote(
  "try dead letters or jobs again; with filters, all dead letters that match",
  {
    target,
    force: flag(
      "force",
      "retry even if the message would run out of order, was cancelled by its actor, or may repeat its calls"
    ),
    yes,
    rate,
    again
  },
  (api, { target, ...given }) =>
    "filters" in target ? repairLetters(api, given, { ...target.filters, action: "retry" }) : forKeys(
      { ...given, keys: target.name },
      ["retry", "retried"],
      (key) => api.call("retry", { key, force: given.force })
    )
)
