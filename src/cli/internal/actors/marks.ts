/** The marks of idempotency keys: their line in `status`, and `synod actors expire-marks`. */
import * as Effect from "effect/Effect"
import type { Overview } from "../../../cluster/contract/actors/data.js"
import { allBatches } from "../../../cluster/contract/actors/expiryBatches.js"
import type { ExpiryTotal } from "../../../cluster/contract/actors/marks.js"
import { BadInput } from "../../Errors.js"
import * as Output from "../../Output.js"
import { startIn } from "../arguments/times.js"
import { flag, remote } from "./action.js"
import { moment } from "./filters.js"
import { report } from "./report.js"
import { time } from "./text.js"

const units = ["B", "kB", "MB", "GB", "TB"]

const sizeOf = (bytes: number): string => {
  const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3))
  return `${Number((bytes / 1_000 ** power).toPrecision(3))} ${units[power]}`
}

export const markLines = ({ marks }: Overview): ReadonlyArray<string> => {
  if (marks === undefined || marks.count === 0) return []
  const { bytes, bytesPerDay, count, countPerDay, isComplete, undated } = marks
  const ofUndated = undated === 0 ? "" : `, ${undated} of them without a date`
  return [
    `Marks of keys: ${count}${isComplete ? "" : " counted so far"} (${sizeOf(bytes)})${ofUndated}. ` +
    `New in a day: ${countPerDay} (${sizeOf(bytesPerDay)}). \`synod actors expire-marks\` removes old ones.`
  ]
}

const linesOf = ({ inUse, removed, undated }: ExpiryTotal): ReadonlyArray<string> => [
  `Marks removed: ${removed}.`,
  ...undated === 0 ? [] : [
    `Marks kept because Synod 0.9.0 has written them without a date: ${undated}. --undated removes all of those.`
  ],
  ...inUse === 0 ? [] : [`Marks kept because their executions were in use: ${inUse}. Repeat the command for those.`]
]

export const expireMarks = remote(
  "remove the marks of old idempotency keys and executions, so that those keys can run again",
  {
    before: moment("before", startIn, "the marks that were made before this time, such as 2027-01-31, or 90d ago"),
    undated: flag("undated", "also all marks of Synod 0.9.0, which have no date"),
    yes: flag("yes", "confirm it; it cannot be undone")
  },
  (api, { before, json, undated, yes }) =>
    Effect.gen(function*() {
      if (before === undefined) {
        return yield* new BadInput({ message: "name a time with --before, such as 2027-01-31, or 90d for 90 days ago" })
      }
      if (!yes) {
        const which = `from before ${time(before)}${undated ? ", or has no date," : ""}`
        return yield* new BadInput({
          message: `a key whose mark is ${which} will run again if it is repeated; confirm it with --yes`
        })
      }
      const status = Output.status()
      let removed = 0
      const onBatch = (total: ExpiryTotal): void => status.show(`${removed = total.removed} marks removed`)
      const total = yield* allBatches((cursor) => api.call("expireMarks", { before, undated, cursor }), onBatch).pipe(
        Effect.ensuring(Effect.sync(status.done)),
        Effect.onError(() =>
          Effect.sync(() => {
            if (removed > 0) Output.printNote(`Marks removed so far: at least ${removed}. Repeat the command to go on.`)
          })
        )
      )
      report(json, total, linesOf(total))
    })
)
