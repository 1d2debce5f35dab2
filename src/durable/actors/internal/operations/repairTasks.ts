/** Hurries, retries or cancels one page of the tasks of a kind. */
import * as Effect from "effect/Effect"
import type { Input } from "../../../../cluster/contract/actors/api.js"
import type { RepairItem, RepairPage } from "../../../../cluster/contract/actors/repairs.js"
import { participles } from "../../../../cluster/contract/actors/repairTexts.js"
import { repairedStates } from "../../../../cluster/contract/actors/taskTexts.js"
import type { Node } from "../node.js"
import { type Address, timeOf } from "../rows/rowKeys.js"
import { idOf } from "../schemas/taskKeys.js"
import { failedAgainAt } from "../step/UsedKeys.js"
import { causeOf } from "./causes.js"
import { boundsOf, forItem, orSkipped, verdictOf } from "./many.js"
import { catchUp, operatorOf } from "./operator.js"
import { deadLetterIn } from "./pages.js"
import { repairLetter } from "./repairLetters.js"
import { handleOfRow } from "./taskHandles.js"
import * as Tasks from "./tasks.js"
import { holderOf, readShard, taskRowAt } from "./taskShards.js"
import { invalid } from "./values.js"

type Request = Input<"repairTasks">

export const repairTasks = Effect.fnUntraced(function*(node: Node, by: string, request: Request) {
  const { action, cursor, key, serialKey, type } = request
  const { env } = node
  const states = repairedStates[action]
  const state = request.state ?? (action === "cancel" ? undefined : states[0])
  if (state !== undefined && !states.includes(state)) {
    return yield* invalid(`only a task that is ${states.join(" or ")} can be ${participles[action]}`)
  }
  const filter = { type, state, key, serialKey }
  const shards = yield* Tasks.shardsFor(env, filter)
  const { latest, limit, time } = yield* boundsOf(env, request)

  const upTo = action === "cancel" ? yield* lastToCancel(node, shards[0]!, request) : undefined
  const sections = action === "cancel"
    ? yield* sectionsToCancel(node, shards[0]!, filter)
    : Tasks.sectionsOf(node, shards, filter)
  const page = yield* Tasks.search(env, sections, { ...filter, cursor }, limit)

  const isIncluded = ({ head, letter, nextAt }: Tasks.Found) => {
    if (upTo !== undefined) return Effect.succeed(head.seq <= upTo)
    if (letter !== undefined) return Effect.succeed((failedAgainAt(letter[1]) ?? timeOf(letter[1])) <= latest)
    return Effect.map(nextAt, (at) => at !== null)
  }
  const items = yield* Effect.forEach(
    yield* Effect.filter(page.found, isIncluded),
    (task) =>
      Effect.map(repair(node, by, forItem(request, task.key), task), (verdict): RepairItem => ({
        ...itemOf(type, task),
        ...verdict
      })),
    // a retry and a cancellation have an order
    { concurrency: action === "hurry" ? 16 : 1 }
  )
  // a task that is given up meanwhile gets another key, and must be cancelled with the others
  const bounds = upTo === undefined ? {} : { upTo, isFixed: state === undefined }
  return { items, cursor: page.cursor, time, ...bounds } satisfies RepairPage
})

/** Returns the number of the last task that the preview has seen. */
const lastToCancel = Effect.fnUntraced(function*(node: Node, shard: Address, { preview, serialKey, upTo }: Request) {
  if (serialKey === undefined) {
    return yield* invalid("a cancellation of many needs a serial key. `synod actors task purge` erases a whole kind")
  }
  if (upTo !== undefined) return upTo
  if (preview !== true) return yield* invalid("a cancellation of many needs upTo, which its preview has answered")
  yield* catchUp(node, shard, { key: "", serialKey })
  yield* node.env.store.coordinate([], [])
  return (yield* readShard(node.env, shard)).state.seq
})

/**
 * The task that holds the serial key comes after all that wait for it, so that none of them begins. It has a section of its own,
 * because it changes between a job and a row with each attempt, and the other sections could both miss it.
 */
const sectionsToCancel = Effect.fnUntraced(function*(node: Node, address: Address, filter: Tasks.TaskFilter) {
  const { env } = node
  const shard = yield* readShard(env, address)
  const holder = yield* holderOf(env, shard, filter.serialKey!) // `lastToCancel` has checked it
  const isHolder = (task: Tasks.Found | undefined) => holder !== undefined && task?.head.seq === holder.seq
  const withoutHolder = (section: Tasks.Section): Tasks.Section => (position) =>
    Effect.map(section(position), ({ examined, next }) => (
      { examined: examined.map((one) => isHolder(one.found) ? { ...one, found: undefined } : one), next }
    ))

  const ofHolder: Tasks.Section = Effect.fnUntraced(function*(position) {
    if (holder === undefined || position !== undefined) return { examined: [], next: null }
    const jobs = yield* Tasks.jobSection(node, address, { ...filter, state: undefined })(undefined)
    const present = yield* readShard(env, address)
    const row = yield* taskRowAt(env, present, idOf(holder))
    const found = jobs.examined.find((one) => isHolder(one.found))?.found ??
      (row?.seq !== holder.seq ? running(address, holder) : Tasks.foundInRow(env, present, row))
    return { examined: [{ position: "end", bytes: 0, found }], next: null }
  })

  return [
    withoutHolder(Tasks.rowSection(env, address, filter)),
    withoutHolder(Tasks.jobSection(node, address, filter)),
    ofHolder,
    Tasks.letterSection(env, [address], filter)
  ]
})

/** Stands for a task whose attempt has begun or ended between the reads of the jobs and of its row. */
const running = (shard: Address, head: Tasks.Found["head"]): Tasks.Found => ({
  key: handleOfRow(shard, head),
  id: shard.id,
  head,
  state: "Running",
  isGiveUp: false,
  failures: null,
  cause: null,
  nextAt: Effect.succeed(null),
  message: Effect.succeed(undefined)
})

const repair = (node: Node, by: string, request: Request, { head, id, key, letter }: Tasks.Found) => {
  const { action, type } = request
  const operator = operatorOf(node, by)
  if (action === "retry" && letter !== undefined) {
    const verdict = Effect.flatMap(deadLetterIn(node.env, letter), (one) => repairLetter(node, by, request, one))
    // an error ends the repair, so that no later task of the serial key passes this one
    return head.serialKey === "" ? orSkipped(request, verdict) : verdict
  }
  if (action === "hurry") return orSkipped(request, verdictOf(request, operator.retry({ key })))
  // here too, because the holder of the serial key must stay while another task may wait for it
  return verdictOf(request, letter === undefined ? operator.cancelTask({ type, id }, head) : operator.discard({ key }))
}

const itemOf = (type: string, { cause, head, key, state }: Tasks.Found) => {
  const group = cause === null ? state : `${state}: ${causeOf(cause)}`
  return { type, name: head.key || key, key, causeId: group, cause: group }
}
