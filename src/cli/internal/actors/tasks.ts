/** The actions of `synod actors task`. They find the shard of a task from its keys, as `Task.describe` does. */
import * as Effect from "effect/Effect"
import { shellWord } from "../../../cluster/input/shellWord.js"
import { shardIds } from "../../../durable/actors/internal/schemas/taskNames.js"
import type { Status } from "../../../durable/tasks/internal/declaration.js"
import { shardOfKeys } from "../../../durable/tasks/internal/names.js"
import { BadInput } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import { flag, maybe, remote } from "./action.js"
import type { Api } from "./connection.js"
import { report } from "./report.js"
import { type Cell, nameOf, table, word } from "./text.js"

const name = Options.argument("NAME")

const oneTask = {
  name,
  key: Options.argument("KEY"),
  serialKey: maybe("serial-key", "the serial key with which the task was added")
}

type Given = Options.Values<typeof oneTask>

const titleOf = ({ key, name, serialKey }: Given): string => nameOf({ type: name, id: "", task: { key, serialKey } })

/** Returns the names of the tasks that the answering node has. */
const declaredTasks = (api: Api) =>
  Effect.map(api.call("overview", {}), ({ types }) =>
    types
      .filter(({ messages, name }) => ["Add", "Cancel", "Describe"].every((tag) => messages.includes(`${name}.${tag}`)))
      .map((type) => type.name))

const noTask = (name: string, tasks: ReadonlyArray<string>) =>
  new BadInput({ message: `there is no task ${word(name)}; this node has ${tasks.map(word).join(", ") || "none"}` })

/** Returns the answer of the task's shard as JSON. */
const askShard = (api: Api, { key, name, serialKey = "" }: Given, tag: "Cancel" | "Describe") =>
  Effect.gen(function*() {
    if (key === "") return yield* new BadInput({ message: "the key must not be empty" })
    const tasks = yield* declaredTasks(api)
    if (!tasks.includes(name)) return yield* noTask(name, tasks)
    const keys = { key, serialKey }
    const message = { type: name, id: shardOfKeys(keys), tag: `${name}.${tag}`, json: JSON.stringify(keys) }
    const answer = yield* api.call("ask", message)
    return answer.json!
  })

const whyUnknown = "It has ended, or was never added. A task with a serial key is found only with that --serial-key."

const detailsOf = (status: Status): ReadonlyArray<ReadonlyArray<Cell>> => {
  switch (status._tag) {
    case "Running":
      return status.isFollowed ? [["Note", "Its key was added again, so it runs once more afterwards."]] : []
    case "Retrying":
      return [["Failures", status.failures], ["Cause", status.cause]]
    case "Failed":
      return [["Retry", `synod actors retry ${shellWord(status.deadLetter)}`]]
    case "Unknown":
      return [["Note", whyUnknown]]
    default:
      return []
  }
}

const describe = remote(
  "show the status of the task with this key",
  oneTask,
  (api, given) =>
    Effect.map(askShard(api, given, "Describe"), (json) => {
      const status: Status = JSON.parse(json)
      report(given.json, status, table([], [["Name", titleOf(given)], ["Status", status._tag], ...detailsOf(status)]))
    })
)

const cancel = remote(
  "remove the task with this key or its dead letter, and interrupt its attempt",
  oneTask,
  (api, given) =>
    Effect.map(askShard(api, given, "Cancel"), (json) => {
      const changed = json === "true"
      const result = changed ? "is cancelled." : `was not found. ${whyUnknown}`
      report(given.json, { changed }, [`The ${titleOf(given)} ${result}`])
    })
)

/** Tells the shard of a task that no node has any more from an actor whose id is a number. */
const isShard = ({ id, state }: { readonly id: string; readonly state: string | null }): boolean =>
  shardIds.includes(id) && /^\{"seq":\d+,"window":\[.*\],"pollMillis":\d+,"lastPriority":-?\d+\}$/s.test(state ?? "")

const purge = remote(
  "erase all tasks of one kind and their dead letters, also if no node has that kind any more",
  { name, yes: flag("yes", "confirm it; a purge cannot be undone") },
  (api, { json, name, yes }) =>
    Effect.gen(function*() {
      if (!yes) {
        return yield* new BadInput({
          message: `a purge of all tasks ${word(name)} cannot be undone; confirm it with --yes`
        })
      }
      const tasks = yield* declaredTasks(api)
      const { items } = yield* api.call("list", { type: name, limit: 1_000 })
      const isTask = tasks.includes(name) || (items.length > 0 && items.every(isShard))
      if (!isTask) return yield* noTask(name, tasks)
      // a node knows a removed type only while one of its actors is stored, so those come last
      const stored = items.map(({ id }) => id).filter((id) => shardIds.includes(id))
      const ids = [...shardIds.filter((id) => !stored.includes(id)), ...stored]
      const answers = yield* Effect.forEach(ids, (id) => api.call("purge", { type: name, id }))
      const changed = answers.some((answer) => answer.changed)
      report(json, { changed }, [
        changed ? `All tasks ${word(name)} are erased.` : `The store has no tasks ${word(name)}.`
      ])
    })
)

export const task = { summary: "find, cancel and erase tasks", actions: { describe, cancel, purge } }
