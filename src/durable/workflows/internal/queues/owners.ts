/** An item of `DurableQueue` belongs to the execution that has added it. Its worker asks that execution whether it is still wanted. */
import * as Effect from "effect/Effect"
import { type Target, targetOf } from "../../../actors/internal/calls/calls.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { Execution, Look, type Summary } from "../execution/declaration.js"
import { ask } from "./calls.js"
import type { Lease } from "./declaration.js"

/** An item has the same id after a restart of its execution, and in a later execution with the same id. */
export const uniqueIdOf = (id: string, incarnation: string, repairs: number): string =>
  `${id} ${incarnation} ${repairs}`

const isOwner = ({ incarnation, length = 0, status }: Summary, { id, key }: Lease): boolean => {
  if (status === "terminated" || status === "absent" || status === "early") return false
  // the replay of a model does not tell it
  if (incarnation === undefined) return true
  // each repair has an entry in the history
  for (let repairs = 0; repairs <= length; repairs++) {
    if (hashed(uniqueIdOf(id, incarnation, repairs)) === key) return true
  }
  return false
}

/** A call waits this long for a paused execution, and is then refused. */
const timeout = 2_000

/** Returns false if the item's execution has been terminated or deleted. */
export const isWanted = ({ node }: Target, item: Lease): Effect.Effect<boolean, Error> =>
  item.waiter === null
    ? Effect.succeed(true)
    : Effect.map(
      ask(targetOf(node, Execution, item.waiter.execution), new Look(), { timeout }),
      (found) => isOwner(found, item)
    )
