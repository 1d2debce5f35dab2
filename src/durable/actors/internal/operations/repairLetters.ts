/** Retries or discards one page of dead letters. */
import * as Effect from "effect/Effect"
import type { Input } from "../../../../cluster/contract/actors/api.js"
import type { DeadLetterPage } from "../../../../cluster/contract/actors/data.js"
import type { RepairPage } from "../../../../cluster/contract/actors/repairs.js"
import type { Node } from "../node.js"
import { failedAgainAt } from "../step/UsedKeys.js"
import { causeOf } from "./causes.js"
import { guardRepair } from "./guards.js"
import { boundsOf, forItem, orSkipped, repeatOf, type Request, skipped, verdictOf } from "./many.js"
import { operatorOf } from "./operator.js"

type Letter = DeadLetterPage["items"][number]

const needsForce = "its retry needs force, because it may run out of order or repeat its calls. Retry it by its key"

export const repairLetter = Effect.fnUntraced(function*(node: Node, by: string, request: Request, letter: Letter) {
  const { key } = letter
  const operator = operatorOf(node, by)
  if (request.action === "discard") {
    yield* guardRepair(node, by, { action: "discard", key })
    return yield* verdictOf(request, operator.discard({ key }))
  }
  if (letter.needsForce === true) return skipped(needsForce)
  return repeatOf(request, failedAgainAt(key)) ?? (yield* verdictOf(request, operator.retry({ key })))
})

export const repairDeadLetters = Effect.fnUntraced(
  function*(node: Node, by: string, request: Input<"repairDeadLetters">) {
    const { cause, cursor, since, until } = request
    const { latest, limit, time } = yield* boundsOf(node.env, request)
    const page = yield* operatorOf(node, by).deadLetters({ cause, since, until, cursor, limit })
    const letters = page.items.filter((one) => (failedAgainAt(one.key) ?? one.time) <= latest)
    // one after the other, so that the messages of a sender keep their order
    const items = yield* Effect.forEach(
      letters,
      (letter) =>
        Effect.map(orSkipped(request, repairLetter(node, by, forItem(request, letter.key), letter)), (verdict) => ({
          type: letter.type,
          name: letter.task === undefined ? letter.id : letter.task.key ?? letter.task.serialKey ?? letter.key,
          key: letter.key,
          causeId: letter.causeId,
          cause: causeOf(letter.cause),
          ...verdict
        }))
    )
    return { items, cursor: page.cursor, time } satisfies RepairPage
  }
)
