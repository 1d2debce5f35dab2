/** The calls of an operator, with JSON for the values of the application. Each change is logged with the operator's name. */
import * as Effect from "effect/Effect"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Answer } from "../../../../cluster/contract/actors/data.js"
import { safe } from "../../../../core/internal/safeText.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import type { SteeringError } from "../attachments.js"
import { call, targetOf } from "../calls/calls.js"
import { deliverWaiting } from "../calls/deliverWaiting.js"
import { removeDeadLetter } from "../calls/inspection.js"
import { discard, isKeyOfDeploy } from "../deploys/operations.js"
import { Refused, StepFailed, textOf } from "../errors.js"
import type { Node } from "../node.js"
import { actorKey, type Address, partitionOf, pauseKey } from "../rows/rowKeys.js"
import { eachAttempt } from "../runtime/callOptions.js"
import { nameOf } from "../runtime/Waits.js"
import { idOf, type Keys, laneOf, type Numbered } from "../schemas/taskKeys.js"
import { isTaskType, keysIn, shardIds, taskTitleOf } from "../schemas/taskNames.js"
import { describe } from "./describe.js"
import { due } from "./due.js"
import { withRetries } from "./dueTasks.js"
import { expireMarks, type ExpiryBatch } from "./marks.js"
import { messagesOf, overview } from "./overview.js"
import { change, type Request } from "./owners.js"
import * as pages from "./pages.js"
import { purge } from "./purge.js"
import { type NamedRow, rowNamedBy } from "./taskHandles.js"
import { countTasks, listTasks } from "./tasks.js"
import { readShard, taskRowAt } from "./taskShards.js"
import { converted, invalid, isExpressible, oneOf, ownJson, parsed, typeNamed } from "./values.js"
import { purgeTasks, refuseShard } from "./wholeShards.js"

type Message = Address & { readonly tag: string; readonly json: string; readonly key?: string | undefined }
type Edit = Address & { readonly json: string; readonly revision: string }

/** Refuses the key of a task in place of an id. No such actor exists, so each answer would mislead. */
const checkShard = ({ env }: Node, { id, type }: Address) =>
  !isTaskType(env, type) || shardIds.includes(id) ? Effect.void : Effect.fail(invalid(
    `${JSON.stringify(type)} is a task, whose actors are the shards 0 to ${shardIds.at(-1)}. For one task, use ` +
      "`synod actors task describe NAME KEY` or `task cancel NAME KEY`, and for all of them `task purge NAME`"
  ))

/** Lets a shard handle the committed rows of the SQL inbox that have these keys, as `Task.cancel` does. A paused store holds them back. */
export const catchUp = (node: Node, { id, type }: Address, keys: Keys) =>
  Effect.gen(function*() {
    const partition = partitionOf(actorKey(type, id), node.env.store.partitions)
    const [pause] = yield* node.env.store.get([{ table: "counters", partition, key: pauseKey }])
    if (pause === undefined) yield* deliverWaiting(node, type, id, { lane: laneOf(keys) })
  })

const hasKeys = (message: object): message is Keys => "key" in message && "serialKey" in message

const ask = (node: Node, { id, json, key, tag, type: name }: Message) =>
  Effect.gen(function*() {
    const type = yield* typeNamed(node.env, name)
    yield* oneOf("message", tag, messagesOf(type))
    if (key === "") return yield* invalid("a key must not be empty")
    const message = (yield* parsed(type, "message", tag, json)) as Tagged // it was read as one
    const target = targetOf(node, type, id)
    if (isTaskType(node.env, name) && hasKeys(message)) yield* catchUp(node, { type: name, id }, message)
    const answer = (outcome: Answer["outcome"], kind: "success" | "failure", value: unknown) =>
      Effect.succeed<Answer>({
        outcome,
        json: type.has(kind, tag) ? ownJson(type, kind, type.write(kind, tag, value)) : null
      })
    return yield* Effect.matchEffect(
      call(target, message, type.has("success", tag) ? "ask" : "execute", key === undefined ? eachAttempt : { key }),
      {
        onSuccess: (value) => answer("succeeded", "success", value),
        onFailure: (error) =>
          error instanceof Refused || error instanceof OutcomeUnknown || error instanceof StepFailed
            ? Effect.fail(error)
            : answer("failed", "failure", error)
      }
    )
  })

/** Returns whether a request has changed anything in a shard of tasks. */
const askShard = (node: Node, { id, type }: Address, tag: "Drop" | "Hurry", fields: object) =>
  Effect.map(
    ask(node, { type, id, tag: `${type}.${tag}`, json: JSON.stringify(fields) }),
    ({ json }) => json === "true"
  )

const cancelTask = (node: Node, shard: Address, task: Numbered) =>
  askShard(node, shard, "Drop", { task: { key: task.key, serialKey: task.serialKey, seq: task.seq } })

/** The id of a row has only a hash of the keys of its task, which may have become a job since it was listed. */
export const discardRow = Effect.fnUntraced(function*(node: Node, named: NamedRow) {
  const { env } = node
  const { rowId, seq } = named
  if (rowId === `#${seq}`) return yield* cancelTask(node, named, { key: "", serialKey: "", seq: seq! })
  yield* env.store.coordinate([], [])
  const row = yield* taskRowAt(env, yield* readShard(env, named), rowId)
  const task = [...row === undefined ? [] : [row], ...(yield* readShard(env, named)).state.window]
    .find((one) => idOf(one) === rowId && one.seq === (seq ?? one.seq))
  return task !== undefined && (yield* cancelTask(node, named, task))
})

const setState = (node: Node, { id, json, revision, type: name }: Edit, by: string) =>
  Effect.gen(function*() {
    const { env } = node
    const type = yield* typeNamed(env, name)
    const state = type.write("state", "", yield* parsed(type, "state", "", json))
    const stored = (yield* pages.rowOf(env, { type: name, id }))?.state
    const present = stored && (yield* converted(env, type, "state", stored, id))
    if (typeof present === "object" && !isExpressible(type, present)) {
      return yield* invalid(
        `the state of ${nameOf(name, id)} has a value that JSON would change; repair it with a message`
      )
    }
    yield* change(node, { action: "set", type: name, id, by, target: revision, state })
  })

const retry = (node: Node, key: string, isForced: boolean) =>
  Effect.gen(function*() {
    const row = rowNamedBy(key)
    if (row !== undefined) return yield* askShard(node, row, "Hurry", { id: row.rowId })
    if (!isKeyOfDeploy(key)) return yield* removeDeadLetter(node, key, true, isForced)
    const [kind, digits, ...rest] = key.split("/")
    const partition = Number(digits)
    if (kind !== "job") {
      return yield* invalid(
        "only a dead letter, a job or a task can be retried. Sends and reminders come again by themselves"
      )
    }
    return partition < node.env.store.partitions &&
      (yield* change(node, { action: "retry", partition, target: rest.join("/") }))
  })

const dateOf = (millis: number): string => new Date(millis).toJSON() ?? String(millis)

export const operatorOf = (node: Node, by: string) => {
  const { env } = node
  const logged = <A, E extends Error>(what: string, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
    Effect.onExit(effect, (exit) => {
      const result = exit._tag === "Failure" ? textOf(exit.cause) : exit.value === false ? "nothing to do" : "done"
      return Effect.sync(() => env.tasks.run(Effect.logInfo(safe(`durable actors: ${what}, by ${by}: ${result}`))))
    })
  const atActor = <A, E extends Error>(what: string, { id, type }: Address, effect: Effect.Effect<A, E>) =>
    pages.storedType(env, type).pipe(
      Effect.andThen(checkShard(node, { type, id })),
      Effect.andThen(logged(`${what} ${nameOf(type, id)}`, effect))
    )
  const control =
    (action: Request["action"]) => ({ id, step = "", type }: Address & { readonly step?: string | undefined }) =>
      atActor(action, { type, id }, change(node, { action, type, id, by, target: step }))
  const resumeAll = (partition: number) => change(node, { action: "resumeAll", partition })
  return {
    overview: () => overview(node),
    report: () => Effect.sync(node.report),
    list: pages.list.bind(undefined, env),
    find: pages.find.bind(undefined, env),
    rows: (query: Parameters<typeof pages.rows>[1]) => Effect.andThen(checkShard(node, query), pages.rows(env, query)),
    deadLetters: pages.deadLetters.bind(undefined, env),
    due: due.bind(undefined, node),
    describe: (query: Parameters<typeof describe>[1]) =>
      Effect.flatMap(
        Effect.andThen(checkShard(node, query), describe(node, query)),
        (actor) => isTaskType(env, query.type) ? withRetries(node.env, actor) : Effect.succeed(actor)
      ),
    tasks: listTasks.bind(undefined, node),
    taskCounts: countTasks.bind(undefined, node),
    cancelTask: (shard: Address, task: Numbered) =>
      logged(`cancel ${taskTitleOf(shard.type, keysIn(task))}, number ${task.seq}`, cancelTask(node, shard, task)),
    ask: (message: Message) =>
      atActor(`send ${JSON.stringify(message.tag.slice(0, 200))} to`, message, ask(node, message)),
    setState: (edit: Edit) =>
      atActor("set the state of", edit, Effect.andThen(refuseShard(node, "edit", edit), setState(node, edit, by))),
    purge: (actor: Address) =>
      atActor("purge", actor, Effect.andThen(refuseShard(node, "purge", actor), purge(node, actor, by))),
    purgeTasks: ({ type }: { readonly type: string }) =>
      logged(`purge all tasks ${JSON.stringify(type.slice(0, 200))}`, purgeTasks(node, type, by)),
    expireMarks: (batch: ExpiryBatch) =>
      batch.cursor === undefined
        ? logged(
          `begin to expire the marks before ${dateOf(batch.before)}${batch.undated ? " or without a date" : ""}`,
          expireMarks(node, batch)
        )
        : expireMarks(node, batch),
    interrupt: control("interrupt"),
    pause: (actor: Address) => Effect.andThen(refuseShard(node, "pause", actor), control("pause")(actor)),
    resume: control("resume"),
    resumeStore: () =>
      logged(
        "resume all jobs and reminders",
        Effect.map(
          Effect.forEach(pages.allPartitions(env), resumeAll, { concurrency: 16 }),
          (all) => all.includes(true)
        )
      ),
    discard: ({ key }: { readonly key: string }) => {
      const row = rowNamedBy(key)
      const removal = row === undefined ? discard(node, key) : discardRow(node, row)
      return logged<boolean, SteeringError>(`discard ${JSON.stringify(key.slice(0, 200))}`, removal)
    },
    retry: ({ force = false, key }: { readonly key: string; readonly force?: boolean | undefined }) =>
      logged(`retry ${JSON.stringify(key.slice(0, 200))}${force ? " with force" : ""}`, retry(node, key, force))
  }
}
