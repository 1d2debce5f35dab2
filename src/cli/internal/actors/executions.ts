/** How the command names an execution, and counts those that have a trouble. */
import * as Effect from "effect/Effect"
import type { ExecutionName, ExecutionTrouble } from "../../../cluster/contract/actors/executions.js"
import { type Causes, countOf } from "../../../cluster/contract/actors/troubles.js"
import { BadInput } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import type { Api, Problem } from "./connection.js"
import { duration, word } from "./text.js"

export const execution = Options.all({
  first: Options.argument("WORKFLOW"),
  id: Options.argument("ID").pipe(
    Options.withDefault(undefined),
    Options.withDescription("the idempotency key or the execution id; the key alone, or WORKFLOW/ID, works too")
  )
})

export const nameOf = ({ executionId, workflow }: ExecutionName): string => `${word(workflow)} ${word(executionId)}`

/** Logs and reports have both names in one word. That of a workflow may have slashes, so those of an id are escaped there. */
export const resolve = (
  api: Api,
  { first, id }: { readonly first: string; readonly id: string | undefined }
): Effect.Effect<ExecutionName, Problem> =>
  Effect.gen(function*() {
    if (id !== undefined) return { workflow: first, executionId: id }
    const [, workflow, escaped] = /^(.+)\/([^/]+)$/s.exec(first) ?? []
    if (workflow !== undefined && escaped !== undefined) {
      return { workflow, executionId: escaped.replaceAll("%2F", "/").replaceAll("%25", "%") }
    }
    const names = (yield* api.call("executions", { idempotencyKey: first })).items.map((one) => one.workflow)
    if (names.length === 1) return { workflow: names[0]!, executionId: first }
    return yield* new BadInput({
      message: names.length === 0
        ? `no execution has the key ${word(first)}. If that is a workflow, its ID is missing`
        : `the workflows ${names.map(word).join(", ")} have the key ${word(first)}; put one of them before it`
    })
  })

const titles = [
  ["compensation", "Executions whose compensation has failed"],
  ["defect", "Executions that have a defect"],
  ["retries", "Executions that keep retrying an activity, or have a failing queue item"]
] as const

const countOne = (api: Api, whole: Causes | undefined, trouble: ExecutionTrouble) =>
  whole !== undefined
    ? Effect.succeed({ count: countOf(whole, trouble), isComplete: true })
    : Effect.map(
      api.call("executions", { trouble, limit: 100 }),
      ({ cursor, items }) => ({ count: items.length, isComplete: cursor === null })
    )

export const countTroubles = (api: Api, whole: Causes | undefined) =>
  Effect.forEach(
    titles,
    ([trouble, title]) =>
      Effect.map(countOne(api, whole, trouble), ({ count, isComplete }) => ({
        json: { trouble, count, isComplete },
        lines: count === 0 ? [] : [
          `${title}: ${count}${
            isComplete ? "" : " or more"
          }. \`synod actors workflows list --trouble ${trouble}\` lists them.`
        ]
      }))
  )

export const findOldestWaits = (api: Api) =>
  Effect.map(api.call("oldestWaits", {}), ({ items }) => ({
    json: items,
    lines: items.map(({ executionId, idempotencyKey, seconds, workflow }) =>
      `Oldest wait for a signal in ${word(workflow)}: ${duration(seconds)}, by ${word(idempotencyKey ?? executionId)}.`
    )
  }))
