/** The failures of a cluster by their causes, as `status` shows them. */
import * as Effect from "effect/Effect"
import type { CauseGroup } from "../../../cluster/contract/actors/data.js"
import { isDeclared } from "../../../cluster/contract/actors/groups.js"
import { type Causes, causesOf, filterOf, titleOf } from "../../../cluster/contract/actors/troubles.js"
import { printedCommand } from "../../../cluster/input/printedCommand.js"
import * as Durations from "../../../time/Durations.js"
import type { Api } from "./connection.js"
import { safe, time, word } from "./text.js"

/** The first request begins the count, and `status` waits about five seconds for it. */
const pausesMillis = [50, 100, 250, 600, 1_000, 1_000, 1_000, 1_000]

const maxShown = { troubled: 20, declared: 3 }

export const countedOverview = Effect.fnUntraced(function*(api: Api) {
  let overview = yield* api.call("overview", {})
  for (const millis of pausesMillis) {
    if (overview.problem !== null || !causesOf(overview).isCounting) break
    yield* Durations.sleep(millis)
    overview = yield* api.call("overview", {})
  }
  return overview
})

const commandOf = (group: CauseGroup): string =>
  printedCommand(
    `synod actors ${group.trouble === "dead letter" ? "dead-letters" : "workflows list"}`,
    [],
    filterOf(group)
  )

const groupLines = (group: CauseGroup): ReadonlyArray<string> => {
  const { cause, count, example, first, id, last, releases } = group
  const release = releases.length === 0 ? "" : `, in the release ${releases.map(word).join(", ")}`
  const instance = group.task !== undefined && example === "" ? "" : `, such as ${word(example)}`
  return [
    `  ${String(count).padStart(6)}  ${safe(titleOf(group))}: ${safe(cause)}`,
    ...[
      `from ${time(first)} to ${time(last)}${release}${instance}`,
      ...id === null ? [] : [commandOf(group)]
    ].map((line) => `${" ".repeat(10)}${line}`)
  ]
}

const section = (title: string, groups: ReadonlyArray<CauseGroup>, most: number): ReadonlyArray<string> =>
  groups.length === 0 ? [] : [
    "",
    title,
    ...groups.slice(0, most).flatMap(groupLines),
    ...groups.length > most ? [`  and ${groups.length - most} more causes, which --json has`] : []
  ]

export const causeLines = ({ gap, groups, hasAllDeclared }: Causes): ReadonlyArray<string> => [
  ...section("Failures by cause", groups.filter((one) => !isDeclared(one)), maxShown.troubled),
  ...section(
    `Errors that workflows declare${hasAllDeclared ? "" : " (not all are counted)"}`,
    groups.filter(isDeclared),
    maxShown.declared
  ),
  ...gap === null ? [] : ["", `The counts of failures are incomplete: ${safe(gap)}`]
]

/** Returns the problems for `--strict`. It cannot pass on a count that may lack a failure. */
export const strictProblems = ({ gap, groups }: Causes): ReadonlyArray<string> => {
  const count = groups.filter((one) => !isDeclared(one)).reduce((sum, one) => sum + one.count, 0)
  return [
    ...count === 0 ? [] : [`troubled executions and dead letters: ${count}`],
    ...gap === null ? [] : [`the counts of failures are incomplete: ${gap}`]
  ]
}
