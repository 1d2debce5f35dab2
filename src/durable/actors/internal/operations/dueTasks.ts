/** Shows the tasks that await their time or their next attempt where operators look for jobs: in `due`, and in `describe`. */
import * as Effect from "effect/Effect"
import type { Description, DuePage } from "../../../../cluster/contract/actors/data.js"
import type { Environment } from "../partition/Environment.js"
import { keysIn } from "../schemas/taskNames.js"
import { inTime } from "./overview.js"
import { foundInRow, rowSection, search } from "./tasks.js"
import { readShard, rowCountsOf, type Shard, stateOfRow, taskRowAt } from "./taskShards.js"
import { listLength, storedJson } from "./values.js"

type Item = DuePage["items"][number]

/**
 * Returns a function for one page of `due`, which gives the task that a reminder of a shard stands for. That is undefined
 * unless the task is due, or awaits its next attempt.
 */
export const dueTasksOf = (env: Environment, now: number) => {
  const shards = new Map<string, Shard>()
  return Effect.fnUntraced(function*(reminder: Item) {
    const { due, id, json, tag, type } = reminder
    if (tag !== `${type}.Due` || json === null) return undefined
    const shard = shards.get(`${id}/${type}`) ?? (yield* readShard(env, reminder))
    shards.set(`${id}/${type}`, shard)
    const isDue = due !== null && due <= now
    if (!isDue && rowCountsOf(shard).Retrying === 0) return undefined

    const task = yield* taskRowAt(env, shard, JSON.parse(json).id)
    if (task === undefined || !(isDue || stateOfRow(task) === "Retrying")) return undefined
    const { key, message } = foundInRow(env, shard, task)
    const item: Item = {
      ...reminder,
      key,
      task: keysIn(task),
      json: yield* storedJson(env, "message", (yield* message)!)
    }
    return item
  })
}

/** Adds the first tasks that await their next attempt to the jobs in the description of a shard. */
export const withRetries = (env: Environment, description: Description): Effect.Effect<Description> =>
  description.isStored !== true ? Effect.succeed(description) : Effect.catch(
    inTime(addRetries(env, description), Math.max(env.settings.timeout, 10_000)),
    ({ message }) => {
      const problems = [...description.problems, `its tasks that await a retry are missing: ${message}`]
      return Effect.succeed({ ...description, problems })
    }
  )

const addRetries = Effect.fnUntraced(function*(env: Environment, description: Description) {
  const { activity, jobs, type } = description
  const filter = { type, state: "Retrying" } as const
  const { cursor, found } = yield* search(env, [rowSection(env, description, filter)], filter, listLength)

  const items = [...jobs.items]
  const live = [...activity?.jobs ?? []]
  for (const { cause, failures, key, ...task } of found) {
    const message = (yield* task.message)! // a row has its message
    const status = (yield* task.nextAt) === null ? "waiting" : "delayed"
    items.push({ key, tag: message.tag, json: yield* storedJson(env, "message", message) })
    live.push({ key, tag: message.tag, status, failures: failures ?? 0, lastError: cause })
  }
  const whole: Description = {
    ...description,
    activity: activity && { ...activity, jobs: live },
    jobs: { items, isComplete: jobs.isComplete && cursor === null }
  }
  return whole
})
