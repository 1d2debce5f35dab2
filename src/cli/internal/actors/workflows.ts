/** The actions of `synod actors workflows`. */
import * as Effect from "effect/Effect"
import {
  type ExecutionDescription,
  type ExecutionName,
  executionStatuses,
  type Span
} from "../../../contract/actors/executions.js"
import { barsOf, reasonOf } from "../../../contract/actors/executionTexts.js"
import { BadInput } from "../../Errors.js"
import * as Output from "../../Output.js"
import * as Options from "../arguments/inputs.js"
import { choice, integer } from "../arguments/options.js"
import { flag, maybe, remote } from "./action.js"
import { saying } from "./changes.js"
import { paging, printPages } from "./reads.js"
import { report } from "./report.js"
import { type Cell, duration, table, time, word } from "./text.js"

const execution = { workflow: Options.argument("WORKFLOW"), executionId: Options.argument("ID") }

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
    ...execution,
    ...paging,
    limit: Options.withDescription(`read at most this many entries of the history; defaults to ${maxEntries}`)(
      paging.limit
    )
  },
  (api, { all, cursor: first, executionId, json, limit, workflow }) =>
    Effect.gen(function*() {
      let [cursor, left, isFirst] = [first, limit ?? (all ? Infinity : maxEntries), true]
      do {
        const size = Math.min(maxEntries, left)
        const found = yield* api.call("execution", { workflow, executionId, cursor, limit: size })
        report(json, found, [...isFirst ? summaryLines(found) : [], "", ...timelineLines(found.timeline.items)])
        cursor = found.timeline.cursor ?? undefined
        left -= size
        isFirst = false
      } while (cursor !== undefined && left > 0)
      if (cursor !== undefined) Output.printNote(`The timeline goes on: give --all, or --cursor ${word(cursor)}`)
    })
)

const interrupt = remote(
  "end an execution after its running activities, and run its compensations",
  execution,
  (api, given) =>
    api.call("interruptExecution", given).pipe(saying(
      given.json,
      `${nameOf(given)} is being interrupted.`,
      `${nameOf(given)} has ended, or is already being interrupted.`
    ))
)

const terminate = remote(
  "end an execution and its children at once, without compensations",
  { ...execution, yes: flag("yes", "confirm it; what the execution has done is not undone") },
  (api, given) =>
    given.yes
      ? api.call("terminateExecution", given).pipe(
        saying(given.json, `${nameOf(given)} is terminated.`, `${nameOf(given)} has already ended.`)
      )
      : new BadInput({
        message: `terminating ${nameOf(given)} skips its compensations, and cannot be undone; confirm it with --yes`
      })
)

const resume = remote(
  "run a suspended or blocked execution again",
  { ...execution, force: flag("force", "let calls of actors take effect again, if a migration has hidden them") },
  (api, given) =>
    api.call("resumeExecution", given).pipe(
      saying(given.json, `${nameOf(given)} runs again.`, `${nameOf(given)} is neither suspended nor blocked.`)
    )
)

export const workflows = {
  summary: "list, show, interrupt, terminate and resume the executions of workflows",
  actions: { list, show, interrupt, terminate, resume }
}
