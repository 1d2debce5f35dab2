/** The actions of `synod actors workflows`. */
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import {
  type ExecutionDescription,
  type ExecutionName,
  executionStatuses,
  type Span
} from "../../../contract/actors/executions.js"
import { barsOf, ifBlocked, reasonOf } from "../../../contract/actors/executionTexts.js"
import { BadInput } from "../../Errors.js"
import * as Output from "../../Output.js"
import * as Options from "../arguments/inputs.js"
import { choice, integer } from "../arguments/options.js"
import { flag, maybe, remote } from "./action.js"
import { saying } from "./changes.js"
import type { Api } from "./connection.js"
import { paging, printPages } from "./reads.js"
import { report } from "./report.js"
import { type Cell, duration, table, time, word } from "./text.js"

/** Logs and reports have both names in one word. That of a workflow may have slashes, so those of an id are escaped there. */
const execution = Options.all({
  first: Options.argument("WORKFLOW"),
  id: Options.argument("ID").pipe(
    Options.withDefault(undefined),
    Options.withDescription("the execution id, not the idempotency key; WORKFLOW/ID, as the log has it, works too")
  )
}).pipe(Options.parse(({ first, id }): Either.Either<ExecutionName, Options.Problem> => {
  if (id !== undefined) return Either.right({ workflow: first, executionId: id })
  const [, workflow, escaped] = /^(.+)\/([^/]+)$/s.exec(first) ?? []
  return workflow === undefined || escaped === undefined
    ? Options.refuse("ID is missing; give WORKFLOW ID or WORKFLOW/ID")
    : Either.right({ workflow, executionId: escaped.replaceAll("%2F", "/").replaceAll("%25", "%") })
}))

const nameOf = ({ executionId, workflow }: ExecutionName): string => `${word(workflow)} ${word(executionId)}`

const timeOf = (millis: number | null): Cell => millis === null ? null : time(millis)

const list = remote(
  "list the executions, beginning with those that need an operator",
  {
    status: choice("status", executionStatuses).pipe(
      Options.withDefault(undefined),
      Options.withDescription("only those with this status")
    ),
    workflow: maybe("workflow", "only those of this workflow"),
    // every command has --version
    version: integer("workflow-version", { min: 1, max: 1e15 }).pipe(
      Options.withDefault(undefined),
      Options.withDescription("only those of this version of that workflow")
    ),
    ...paging
  },
  (api, given) =>
    printPages(
      given,
      (page) => api.call("executions", { ...given, ...page }),
      ["WORKFLOW", "ID", "VERSION", "STATUS", "STARTED", "REASON"],
      (
        one
      ) => [
        word(one.workflow),
        word(one.executionId),
        one.version,
        one.status,
        timeOf(one.startedAt),
        reasonOf(one, word)
      ]
    )
)

const barWidth = 20
const maxShownValue = 60

const detailOf = ({ child, detail, dueAt, endedAt, json }: Span): Cell =>
  [
    child && word(child.executionId),
    endedAt === null && dueAt !== null && `until ${time(dueAt)}`,
    detail?.split("\n")[0],
    json !== null && (json.length > maxShownValue ? `${json.slice(0, maxShownValue)}…` : json)
  ].filter(Boolean).join(" ")

const timelineLines = (spans: ReadonlyArray<Span>): ReadonlyArray<string> => {
  const barOf = barsOf(spans)
  return table(
    ["TIME", "TOOK", "", "STEP", "OUTCOME", "DETAIL"],
    spans.map((span) => {
      const { attempt, endedAt, kind, name, outcome, startedAt } = span
      const { from, to } = barOf(span)
      const first = Math.min(barWidth - 1, Math.floor(from * barWidth))
      const mark = startedAt === endedAt ? "|" : kind === "activity" ? "#" : "-"
      return [
        timeOf(startedAt),
        startedAt === null || endedAt === null || startedAt === endedAt ? "" : duration((endedAt - startedAt) / 1_000),
        (" ".repeat(first) + mark.repeat(Math.max(1, Math.round(to * barWidth) - first))).padEnd(barWidth),
        [kind, name && word(name), attempt !== null && attempt > 1 && `(attempt ${attempt})`].filter(Boolean).join(" "),
        outcome ?? "",
        detailOf(span)
      ]
    })
  )
}

const summaryLines = (found: ExecutionDescription): ReadonlyArray<string> => {
  const relatives = (title: string, { isComplete, items }: ExecutionDescription["parents"]) =>
    [...items.map(nameOf), ...isComplete ? [] : ["and more"]].map((name, i) => [i === 0 ? title : "", name])
  const rows: ReadonlyArray<ReadonlyArray<Cell>> = [
    ["Execution", nameOf(found)],
    ["Version", found.version],
    ["Status", found.isPaused ? `${found.status}, and its actor is paused` : found.status],
    ["Reason", reasonOf(found, word)],
    ["Started", timeOf(found.startedAt)],
    ["Ended", timeOf(found.endedAt)],
    ["History", `${found.entries} entries, ${found.bytes} bytes`],
    ...relatives("Parents", found.parents),
    ...relatives("Children", found.children)
  ]
  return table([], rows.filter(([, value]) => value !== null))
}

/** The largest page lets the most waits have both of their ends in one line. */
const maxEntries = 1_000

const show = remote(
  "show an execution, and the timeline of its activities and waits",
  {
    execution,
    ...paging,
    limit: Options.withDescription(`read at most this many entries of the history; defaults to ${maxEntries}`)(
      paging.limit
    )
  },
  (api, { all, cursor: first, execution, json, limit }) =>
    Effect.gen(function*() {
      let [cursor, left, isFirst] = [first, limit ?? (all ? Infinity : maxEntries), true]
      do {
        const size = Math.min(maxEntries, left)
        const found = yield* api.call("execution", { ...execution, cursor, limit: size })
        report(json, found, [...isFirst ? summaryLines(found) : [], "", ...timelineLines(found.timeline.items)])
        cursor = found.timeline.cursor ?? undefined
        left -= size
        isFirst = false
      } while (cursor !== undefined && left > 0)
      if (cursor !== undefined) Output.printNote(`The timeline goes on: give --all, or --cursor ${word(cursor)}`)
    })
)

/** Returns the cause of a block, or null. Read it before a change, which makes the execution `running` for a moment. */
const blockOf = (api: Api, name: ExecutionName) =>
  Effect.map(api.call("execution", { ...name, limit: 1 }), ({ cause, status }) => status === "blocked" ? cause : null)

const saidOf = (name: ExecutionName, json: boolean, cause: string | null, changed: string, unchanged: string) =>
  Effect.map((answer: { readonly changed: boolean }) =>
    report(json, answer, [
      `${nameOf(name)} ${answer.changed ? changed : unchanged}`,
      ...cause === null ? [] : table([], [["Cause", cause]])
    ])
  )

const interrupt = remote(
  "end an execution after its running activities, and run its compensations",
  { execution },
  (api, { execution, json }) =>
    Effect.flatMap(blockOf(api, execution), (cause) =>
      api.call("interruptExecution", execution).pipe(saidOf(
        execution,
        json,
        cause,
        cause === null ? "is being interrupted." : ifBlocked.interrupt,
        cause === null
          ? "has ended, or is already being interrupted."
          : "was interrupted before, and stays blocked until its cause is removed."
      )))
)

const terminate = remote(
  "end an execution and its children at once, without compensations",
  { execution, yes: flag("yes", "confirm it; what the execution has done is not undone") },
  (api, { execution, json, yes }) =>
    yes
      ? api.call("terminateExecution", execution).pipe(
        saying(json, `${nameOf(execution)} is terminated.`, `${nameOf(execution)} has already ended.`)
      )
      : new BadInput({
        message: `terminating ${nameOf(execution)} skips its compensations, and cannot be undone; confirm it with --yes`
      })
)

const resume = remote(
  "run a suspended or blocked execution again",
  { execution, force: flag("force", "skip recorded work, or repeat calls, as the cause of its block offers") },
  (api, { execution, force, json }) =>
    Effect.flatMap(blockOf(api, execution), (cause) =>
      api.call("resumeExecution", { ...execution, force }).pipe(saidOf(
        execution,
        json,
        cause,
        cause === null ? "runs again." : ifBlocked.resume,
        "is neither suspended nor blocked."
      )))
)

export const workflows = {
  summary: "list, show, interrupt, terminate and resume the executions of workflows",
  actions: { list, show, interrupt, terminate, resume }
}
