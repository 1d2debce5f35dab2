/** The actions of `synod actors task`. Those for one task find its shard from its keys, as `Task.describe` does. */
import * as Effect from "effect/Effect"
import type { Input } from "../../../cluster/contract/actors/api.js"
import type { ListedTask, TaskCount } from "../../../cluster/contract/actors/tasks.js"
import { joinCounts, kindsOfTasks, taskCautions, taskStates } from "../../../cluster/contract/actors/taskTexts.js"
import { printedCommand } from "../../../cluster/input/printedCommand.js"
import { handleOfRow } from "../../../durable/actors/internal/operations/taskHandles.js"
import type { Status } from "../../../durable/tasks/internal/declaration.js"
import { shardOfKeys } from "../../../durable/tasks/internal/names.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import * as Options from "../arguments/inputs.js"
import { choice } from "../arguments/options.js"
import { flag, maybe, remote } from "./action.js"
import type { Api } from "./connection.js"
import { again, type Manner, rate, repairMany, yes } from "./many.js"
import { paging, printPages } from "./reads.js"
import { report } from "./report.js"
import { type Cell, nameOf, safe, table, time, word } from "./text.js"

const name = Options.argument("NAME")

const oneTask = {
  name,
  key: Options.argument("KEY"),
  serialKey: maybe("serial-key", "the serial key with which the task was added")
}

const serialKey = maybe("serial-key", "only the tasks with this serial key")

const state = choice("state", taskStates).pipe(
  Options.withDefault(undefined),
  Options.withDescription("only the tasks in this state")
)

type Given = Options.Values<typeof oneTask>

const titleOf = ({ key, name, serialKey }: Given): string => nameOf({ type: name, id: "", task: { key, serialKey } })

const declaredTasks = (api: Api) => Effect.map(api.call("overview", {}), kindsOfTasks)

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

const whyUnknown = ({ key, serialKey }: Given): string =>
  `No open task has the key ${word(key)} and ${serialKey ? `the serial key ${word(serialKey)}` : "no serial key"}. ` +
  "KEY is the option `key` of Task.add, and not its `idempotencyKey`. A task with a serial key is found only with that " +
  "--serial-key. `synod actors task list` shows all open tasks."

const retryCommand = (key: string): string => printedCommand("synod actors retry", [key])

const nextOf = ({ key, name, serialKey = "" }: Given, { dueAt }: { readonly dueAt?: number | undefined }) => {
  const shard = { type: name, id: shardOfKeys({ key, serialKey }) }
  return [
    ["Next attempt", dueAt && time(dueAt)],
    ["Hurry", retryCommand(handleOfRow(shard, { key, serialKey, seq: 0 }))]
  ]
}

const detailsOf = (given: Given, status: Status): ReadonlyArray<ReadonlyArray<Cell>> => {
  switch (status._tag) {
    case "Running":
      return status.isFollowed ? [["Note", "Its key was added again, so it runs once more afterwards."]] : []
    case "Delayed":
      return nextOf(given, status)
    case "Retrying":
      return [["Failures", status.failures], ["Cause", status.cause], ...nextOf(given, status)]
    case "Held":
      return [["Cause", status.cause]]
    case "Failed":
      return [["Retry", retryCommand(status.deadLetter)]]
    case "Unknown":
      return [["Note", whyUnknown(given)]]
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
      report(
        given.json,
        status,
        table([], [["Name", titleOf(given)], ["Status", status._tag], ...detailsOf(given, status)])
      )
    })
)

/** A table shows only the beginning of a cause or a payload. JSON has the whole text. */
const maxCellLength = 120

const cut = (text: string | null | undefined): Cell =>
  text && text.length > maxCellLength ? `${text.slice(0, maxCellLength)}…` : text

const rowOf = (one: ListedTask): ReadonlyArray<Cell> => [
  one.key,
  one.task.key && word(one.task.key),
  one.task.serialKey && word(one.task.serialKey),
  one.number,
  one.isGiveUp ? `${one.state} (onGiveUp)` : one.state,
  one.nextAt === null ? null : time(one.nextAt),
  one.failures,
  cut(one.cause?.split("\n")[0]),
  cut(one.json)
]

const list = remote(
  "list the tasks of one kind, with their states and the times of their next attempts",
  { type: name, state, serialKey, ...paging },
  (api, given) =>
    printPages(
      given,
      (page) => api.call("tasks", { ...given, ...page }),
      ["KEY", "TASK KEY", "SERIAL KEY", "NUMBER", "STATE", "NEXT ATTEMPT", "FAILURES", "CAUSE", "PAYLOAD"],
      rowOf
    )
)

const countsOf = Effect.fnUntraced(function*(api: Api, filter: Input<"taskCounts">) {
  let sums: ReadonlyArray<TaskCount> = []
  let cursor: string | undefined
  do {
    const page = yield* api.call("taskCounts", { ...filter, cursor })
    sums = joinCounts([...sums, ...page.items])
    cursor = page.cursor ?? undefined
  } while (cursor !== undefined)
  return sums
})

const count = remote(
  "count the tasks in each state, of one kind or of all",
  { type: name.pipe(Options.withDefault(undefined)), serialKey },
  (api, given) =>
    Effect.gen(function*() {
      const sums = yield* countsOf(api, given)
      const headings = ["TASK", ...taskStates.map((one) => one.toUpperCase())]
      const rows = sums.map(({ counts, type }) => [word(type), ...taskStates.map((one) => counts[one])])
      if (given.json) { for (const sum of sums) report(true, sum, []) }
      else report(false, sums, table(headings, rows))
      const partial = sums.find(({ problem }) => problem !== null)
      if (partial === undefined) return
      return yield* new CheckFailed({
        message: safe(`the counts of ${word(partial.type)} are too low: ${partial.problem}`)
      })
    })
)

const repairTasks = (api: Api, manner: Manner, input: Input<"repairTasks">) =>
  repairMany(manner, {
    action: input.action,
    noun: "task",
    caution: taskCautions[input.action],
    call: (request) => api.call("repairTasks", { ...input, ...request })
  })

const hurry = remote(
  "run the next attempts of retrying tasks now; with --state Delayed, the delayed tasks",
  { type: name, state, serialKey, yes, rate },
  (api, given) => repairTasks(api, given, { ...given, action: "hurry" })
)

const retry = remote(
  "run the failed tasks of one kind or of one serial key again, the oldest first",
  { type: name, serialKey, yes, rate, again },
  (api, given) => repairTasks(api, given, { ...given, action: "retry" })
)

const cancelOne = (api: Api, given: Given & { readonly json: boolean }) =>
  Effect.map(askShard(api, given, "Cancel"), (json) => {
    const changed = json === "true"
    const result = changed ? "is cancelled." : `was not found. ${whyUnknown(given)}`
    report(given.json, { changed }, [`The ${titleOf(given)} ${result}`])
  })

const cancel = remote(
  "remove the task with this key or its dead letter, and interrupt its attempt; without KEY, all of a serial key",
  { ...oneTask, key: oneTask.key.pipe(Options.withDefault(undefined)), state, yes, rate },
  (api, { key, ...given }) => {
    if (key !== undefined) {
      return given.state === undefined
        ? cancelOne(api, { ...given, key })
        : new BadInput({ message: "give KEY or --state, and not both" })
    }
    return given.serialKey === undefined
      ? new BadInput({ message: "KEY is missing. For all tasks of a serial key, give --serial-key" })
      : repairTasks(api, given, { ...given, type: given.name, action: "cancel" })
  }
)

const purge = remote(
  "erase all tasks of one kind and their dead letters, also if no node has that kind any more",
  { name, yes: flag("yes", "confirm it; a purge cannot be undone") },
  (api, { json, name, yes }) =>
    Effect.gen(function*() {
      if (!yes) {
        // only a kind that the node has can be counted
        const [sum] = (yield* declaredTasks(api)).includes(name) ? yield* countsOf(api, { type: name }) : []
        const bound = sum?.problem === null ? "" : "at least "
        const total = sum && `, now ${bound}${taskStates.reduce((all, one) => all + sum.counts[one], 0)},`
        return yield* new BadInput({
          message: `a purge of all tasks ${word(name)}${total ?? ""} cannot be undone; confirm it with --yes`
        })
      }
      const { changed } = yield* api.call("purgeTasks", { type: name })
      report(json, { changed }, [
        changed ? `All tasks ${word(name)} are erased.` : `The store has no tasks ${word(name)}.`
      ])
    })
)

export const task = {
  summary: "list, count, hurry, retry, cancel and erase tasks",
  actions: { list, count, describe, hurry, retry, cancel, purge }
}
