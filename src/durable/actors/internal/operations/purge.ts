/** Asks the owner of an actor for its purge, and waits for the end. The purge does not need this caller. */
import * as Effect from "effect/Effect"
import type { Description } from "../../../../cluster/contract/actors/data.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import type { Node } from "../node.js"
import { pauseKeyOf } from "../partition/Pauses.js"
import { actorRow, pauseRow } from "../rows/records.js"
import { actorKey, type Address, partitionOf, purgedKey } from "../rows/rowKeys.js"
import { describe } from "./describe.js"
import { inTime } from "./overview.js"
import { change } from "./owners.js"
import { rowOf } from "./pages.js"

const pollMillis = 50

const mayExist = ({ deadLetters, isStored, jobs }: Description): boolean =>
  isStored !== false || [deadLetters, jobs].some(({ isComplete, items }) => !isComplete || items.length > 0)

/** Returns false if the actor had no row, no mark, no job and no dead letter. Its id may then be mistyped. */
export const purge = (node: Node, { id, type }: Address, by: string) =>
  Effect.gen(function*() {
    const { settings, store, tasks } = node.env
    const key = actorKey(type, id)
    const partition = partitionOf(key, store.partitions)
    const read = store.get([{ table: "counters", partition, key: pauseKeyOf(key) }])
    const isStored = (yield* Effect.orElseSucceed(inTime(rowOf(node.env, { type, id })), () => null)) !== undefined
    const hasMark = Effect.map(
      store.get([{ table: "actors", partition, key: purgedKey(key) }]),
      ([tombstone]) => tombstone !== undefined && actorRow.decode(tombstone).mark !== undefined
    )
    const hasExisted = isStored || (yield* hasMark) || mayExist(yield* describe(node, { type, id }))
    yield* change(node, { action: "purge", type, id, by })
    for (const deadline = tasks.now() + settings.timeout; tasks.now() < deadline;) {
      const [value] = yield* Effect.andThen(store.coordinate([], []), read)
      if (value === undefined || !pauseRow.decode(value).isPurging) return hasExisted
      yield* tasks.mode.pause(pollMillis)
    }
    return yield* new OutcomeUnknown({ reason: "Deadline" })
  })
