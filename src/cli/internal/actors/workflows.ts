/** The actions of `synod actors workflows`. */
import * as Effect from "effect/Effect"
import {
  type ExecutionDescription,
  type ExecutionSummary,
  type Span
} from "../../../cluster/contract/actors/executions.js"
import { barsOf, failureOf, reasonOf } from "../../../cluster/contract/actors/executionTexts.js"
import { printedOptions } from "../../../cluster/input/printedCommand.js"
import * as Output from "../../Output.js"
import * as Options from "../arguments/inputs.js"
import { remote } from "./action.js"
import { execution, nameOf, resolve } from "./executions.js"
import { executionFilters } from "./filters.js"
import { paging, printPages } from "./reads.js"
import { dismiss, interrupt, restart, resume, retry, signal, terminate } from "./repairs.js"
import { report } from "./report.js"
import { type Cell, duration, safe, table, time, word } from "./text.js"

const timeOf = (millis: number | null): Cell => millis === null ? null : time(millis)

const reasonIn = (one: ExecutionSummary): Cell =>
  [failureOf(one), reasonOf(one, word)].filter(Boolean).join(": ") || null

const keyIn = ({ idempotencyKey: key = null }: ExecutionSummary): Cell => key === null ? null : word(key)

const list = remote(
  "list the executions: those that need an operator, and then the newest",
  { ...executionFilters, ...paging },
  (api, given) =>
    printPages(
      given,
      (page) => api.call("executions", { ...given, ...page, order: "newest" }),
      ["WORKFLOW", "ID", "VERSION", "STATUS", "STARTED", "KEY", "REASON"],
      (
        one
      ) => [
        word(one.workflow),
        word(one.executionId),
        one.version,
        one.status,
        timeOf(one.startedAt),
        keyIn(one),
        reasonIn(one)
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
      const { attempt, endedAt, isSetAside, kind, name, outcome, repair, startedAt } = span
      const { from, to } = barOf(span)
      const first = Math.min(barWidth - 1, Math.floor(from * barWidth))
      const mark = startedAt === endedAt ? "|" : kind === "activity" ? "#" : "-"
      return [
        timeOf(startedAt),
        startedAt === null || endedAt === null || startedAt === endedAt ? "" : duration((endedAt - startedAt) / 1_000),
        (" ".repeat(first) + mark.repeat(Math.max(1, Math.round(to * barWidth) - first))).padEnd(barWidth),
        [repair ?? kind, name && word(name), attempt !== null && attempt > 1 && `(attempt ${attempt})`].filter(Boolean)
          .join(" "),
        [outcome, isSetAside && "(superseded by a restart or retry)"].filter(Boolean).join(" "),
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
    ["Key", keyIn(found)],
    ["Version", found.version],
    ["Status", found.isPaused ? `${found.status}, and its actor is paused` : found.status],
    ["Reason", reasonIn(found)],
    ["Cause id", found.causeId ?? null],
    ["Release", found.failedIn ?? null],
    ["Started", timeOf(found.startedAt)],
    ["Ended", timeOf(found.endedAt)],
    ["History", `${found.entries} entries, ${found.bytes} bytes`],
    ["Revision", found.revision ?? null],
    ["Trace", found.traceId ?? null],
    ...relatives("Parents", found.parents),
    ...relatives("Children", found.children)
  ]
  return table([], rows.filter(([, value]) => value !== null))
}

/** A line of the timeline has only the beginning of an error, so this prints the stack and the causes of the last one. */
const failureLines = (spans: ReadonlyArray<Span>): ReadonlyArray<string> => {
  const lines =
    spans.findLast((one) =>
      (one.outcome === "failed" || one.kind === "compensate") && one.detail !== null && !one.isSetAside
    )?.detail?.split("\n") ?? []
  return lines.length <= 1 ? [] : ["", "Last failure", ...lines.map((line) => `  ${safe(line)}`)]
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
      const name = yield* resolve(api, execution)
      let [cursor, left, isFirst] = [first, limit ?? (all ? Infinity : maxEntries), true]
      do {
        const size = Math.min(maxEntries, left)
        const found = yield* api.call("execution", { ...name, cursor, limit: size })
        report(json, found, [
          ...isFirst ? summaryLines(found) : [],
          "",
          ...timelineLines(found.timeline.items),
          ...failureLines(found.timeline.items)
        ])
        cursor = found.timeline.cursor ?? undefined
        left -= size
        isFirst = false
      } while (cursor !== undefined && left > 0)
      if (cursor !== undefined) Output.printNote(`The timeline goes on: give --all, or ${printedOptions({ cursor })}`)
    })
)

export const workflows = {
  summary: "find, show, steer and repair the executions of workflows",
  actions: { list, show, interrupt, terminate, resume, signal, retry, dismiss, restart }
}
