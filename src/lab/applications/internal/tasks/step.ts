/** Lets an activation of production handle one message, and returns what it has committed. */
import * as Cause from "effect/Cause"
import { constVoid } from "effect/Function"
import type { Code } from "../../../../actor/declare/internal/types.js"
import { Activation } from "../../../../durable/actors/internal/activation/Activation.js"
import { backoffs } from "../../../../durable/actors/internal/activation/Backoffs.js"
import { CallItem } from "../../../../durable/actors/internal/activation/CallItem.js"
import { SendItem } from "../../../../durable/actors/internal/activation/SendItem.js"
import type { MailboxItem } from "../../../../durable/actors/internal/activation/types.js"
import { WakeItem } from "../../../../durable/actors/internal/activation/WakeItem.js"
import type { Features } from "../../../../durable/actors/internal/features.js"
import type { StepRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import type { Delivery } from "../../../../durable/actors/internal/partition/Epoch.js"
import { keyOfReminder } from "../../../../durable/actors/internal/reminders/RemindersPart.js"
import { isNameOfResult, markOf, retryOf } from "../../../../durable/actors/internal/reminders/retries.js"
import { originOfCall, originOfResult, originOfSend } from "../../../../durable/actors/internal/rows/origins.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import * as rowKeys from "../../../../durable/actors/internal/rows/rowKeys.js"
import { Misuse } from "../../../../durable/actors/internal/runtime/Holds.js"
import type { ActorType } from "../../../../durable/actors/internal/schemas/ActorType.js"
import type { Draft } from "../../../../durable/actors/internal/step/Draft.js"
import { TimedOut } from "../../../../durable/actors/internal/step/timeouts.js"
import { isPassedOn } from "../Outside.js"
import { hostingOf, node, type TaskEpoch } from "./host.js"
import type { Sandbox } from "./Sandbox.js"
import {
  bytesOf,
  type NewReminder,
  pack,
  runtimeMark,
  type StepEnd,
  type StepInput,
  type Stored,
  storedNameOf,
  textOfBytes,
  unpack
} from "./Task.js"
import { partItemOf, transactionsIn } from "./transactions.js"

const delivery: Delivery = {
  from: node,
  call: {
    _tag: "Call",
    partition: 0,
    epoch: 1,
    session: "",
    sequence: 1,
    floor: 0,
    after: 0,
    sentAt: 0,
    isRetry: false,
    body: new Uint8Array(0)
  }
}

const reminderOf = (type: ActorType, { actor, now, reminders }: StepInput, name: string) => {
  const { due, failures, message, repeat } = reminders[name]!
  const row = { ...actor, name: storedNameOf(name), repeat, message: unpack(type, message) }
  const identity = `${rowKeys.ordered(due)}/r${Object.keys(reminders).indexOf(name)}`
  const mark = failures === undefined ? "" : `${markOf({ failures, firstFailedAt: now, regularDue: due })}@${identity}`
  return { row, key: keyOfReminder(row, identity + mark) }
}

/** Returns the rows of `actors` that a store would have, and those of waiting results, which a cancellation reads. */
export const rowsOf = (type: ActorType, input: StepInput): Map<string, Uint8Array> => {
  const { actor: { id }, reminders, stored: { lastEvent = 0, rows = {}, state } } = input
  const { format } = type
  const all = new Map<string, Uint8Array>()
  const collections = Object.entries(rows).map(([name, entries], index) => {
    const [generation, keys] = [`stored${index}`, Object.keys(entries).sort()]
    for (const key of keys) {
      const value = records.collectionRow.encode({ format, bytes: bytesOf(entries[key]!) })
      all.set(rowKeys.generationPrefix(generation) + key, value)
    }
    return { name, generation, size: keys.length, last: keys.at(-1)!, format }
  })
  for (const name of Object.keys(reminders).filter((one) => isNameOfResult(storedNameOf(one)))) {
    const result = reminderOf(type, input, name)
    all.set(result.key, records.reminderRow.encode(result.row))
  }
  const row = records.actorRow.encode({
    id,
    state: state === undefined ? undefined : unpack(type, ["", state]),
    reminders: Object.keys(reminders).map((name) => [storedNameOf(name), reminderOf(type, input, name).key]),
    firstEvent: lastEvent + 1,
    lastEvent,
    collections: collections.length === 0 ? undefined : collections
  })
  return all.set(rowKeys.actorKey(type.name, id), row)
}

const itemOf = (
  actor: Activation,
  features: Features,
  input: StepInput,
  onKey: (key: StepEnd["key"]) => void
): MailboxItem | undefined => {
  const [{ epoch, type }, { keys, reminders }] = [actor, features]
  const { item } = input
  if (item._tag === "Wake") {
    const wake = item.hasFailed === true ? type.declared.onWake?.() : undefined
    return wake && Object.assign(new WakeItem(actor, type.write("message", wake._tag, wake), ""), { crashes: Infinity })
  }
  if (item._tag === "Reminder") {
    return reminders.itemOf({ ...reminderOf(type, input, item.name), bytes: 0, isDue: true, onEnd: constVoid })
  }
  const message = unpack(type, item._tag === "Send" ? item.message : item.call.message)
  const body = {
    _tag: "Message",
    ...input.actor,
    message,
    key: undefined,
    origin: undefined,
    trace: undefined
  } as const
  if (item._tag === "Send") {
    const { isResult, jobName, letter } = item
    const origin = isResult === true
      ? originOfResult(0, "", jobName) + (letter?.jobMark === undefined ? "" : `/${letter.jobMark}`)
      : letter !== undefined && letter.sender === undefined
      ? "resent"
      : originOfSend("sender", "")
    if (item.hasFailed === true) {
      backoffs.of(epoch).put(origin, { pair: "", failures: 1, until: -Infinity, detail: "" }, 0)
    }
    return new SendItem(epoch, delivery, { ...body, isAsk: false, origin })
  }
  const { caller, isAsk, isPart, isReadOnly, key } = item.call
  if (isPart === true) return partItemOf(features, epoch, delivery, { ...body, caller }, isReadOnly)
  // only a call that names its actor is told that its key has stayed unused
  const origin = key?.isDerived === true ? originOfCall("sender") : undefined
  const call = new CallItem(epoch, delivery, { ...body, isAsk, caller, origin, isReadOnly })
  call.key = key && keys.keyOf({
    identity: () => ({ name: "" }),
    isDerived: key.isDerived,
    identify: constVoid,
    release: constVoid,
    rowsFor: (_, isDeadLetter) => {
      onKey(isDeadLetter ? "dead letter" : "outcome")
      return []
    }
  })
  return call
}

/** `table` has the rows of `actors` in the partition of the actor. */
export const storedOf = (row: records.ActorRow, table: ReadonlyArray<readonly [string, Uint8Array]>): Stored => {
  const rows = row.collections?.map(({ generation, name }) => {
    const prefix = rowKeys.generationPrefix(generation)
    const entries = table.filter(([key]) => key.startsWith(prefix))
      .map(([key, value]) => [key.slice(prefix.length), textOfBytes(records.collectionRow.decode(value).bytes)])
    return [name, Object.fromEntries(entries)]
  })
  return {
    state: row.state && textOfBytes(row.state.bytes),
    rows: rows && Object.fromEntries(rows),
    lastEvent: row.lastEvent || undefined
  }
}

const effectsOf = (
  epoch: TaskEpoch,
  row: records.ActorRow,
  before: ReadonlyMap<string, Uint8Array>,
  repeats: boolean
) => {
  const writes = epoch.steps.flatMap(({ writes = [] }) => writes)
  const written = (name: string, earlier: Iterable<readonly [string, Uint8Array]> = []) =>
    [
      ...new Map([
        ...earlier,
        ...writes.flatMap(({ key, table, value }) => table === name ? [[key, value] as const] : [])
      ])
    ]
      .flatMap(([key, value]) => value === undefined ? [] : [[key, value] as const])
  const set = new Map(written("reminders"))
  // a reminder gets its next time before its handler runs
  const repetition = repeats
    ? writes.find(({ table, value }) => table === "reminders" && value !== undefined)
    : undefined
  const names = row.reminders.flatMap(([name, key]): ReadonlyArray<readonly [string, string]> =>
    isNameOfResult(name) ? [[runtimeMark + name, key]] : name.startsWith(":") ? [[name.slice(1), key]] : []
  )
  const reminders = names.filter(([, key]) => set.has(key)).map(([name, key]): [string, NewReminder] => {
    const { message, repeat, scheduledAt } = records.reminderRow.decode(set.get(key)!)
    const due = rowKeys.timeOfReminder(key)
    const delay = scheduledAt === undefined || repeat?._tag === "Cron" ? undefined : due - scheduledAt
    const progress = Number(/@([\d.]+)[^/]*$/.exec(key)?.[1] ?? 0)
    const isRepetition = key === repetition?.key
    const failures = retryOf(key)?.failures
    return [name, { message: pack(message!), due, delay, repeat, progress, isRepetition, failures }]
  })
  return {
    stored: storedOf(row, written("actors", before)),
    keptReminders: names.filter(([, key]) => !set.has(key)).map(([name]) => name),
    reminders: Object.fromEntries(reminders),
    sends: epoch.steps.flatMap(({ sends = [] }) => sends).map(sendOf),
    events: writes.flatMap(({ table, value }) =>
      table === "events" && value !== undefined ? [textOfBytes(records.eventRow.decode(value).bytes)] : []
    ),
    jobs: written("jobs").map(([key, value]) => ({
      name: key.split("/")[2],
      job: pack(records.jobRow.decode(value).job)
    })),
    ...transactionsIn(writes),
    outcome: epoch.outcome && textOfBytes(epoch.outcome),
    isDeadLetter: written("dead_letters").length > 0
  }
}

export const sendOf = ({ body }: { readonly body: Uint8Array }): StepEnd["sends"][number] => {
  const { id, message, type } = records.body.decode(body) as records.BodyOf<"Message"> // a send has no other body
  return { to: { type, id }, message: pack(message) }
}

/** Production holds a handler that has made a refused call. Only a read gives the refusal to its caller, who reports it. */
const refused = (end: StepEnd, { item }: StepInput, { message: detail }: Misuse): StepEnd => {
  if (item._tag !== "Call" || item.call.isReadOnly !== true) return { ...end, misuse: detail }
  const outcome = textOfBytes(records.outcome.encode({ _tag: "Refused", reason: "Misuse", detail }))
  return { ...end, crash: undefined, outcome, vote: end.vote && { ...end.vote, outcome } }
}

export interface StepParts {
  readonly epoch: TaskEpoch
  readonly type: ActorType
  readonly code: Code
  readonly rows: ReadonlyMap<string, Uint8Array>
  readonly lastRecord: () => StepRecord | undefined
}

export const beginStep = (sandbox: Sandbox, input: StepInput, parts: StepParts): void => {
  const { code, epoch, lastRecord, rows, type } = parts
  const { id } = input.actor
  let key: StepEnd["key"]
  let withdrawnReminders: ReadonlyArray<string> = []
  let jobs: { readonly cancelledNames: Array<string>; readonly withdrawnNames: Array<string> } | undefined
  const { backlogged, features, handovers, named, onResize, outbox } = hostingOf(sandbox, epoch.env)
  // the jobs of earlier steps are in the model and not in this node, so only the names of the cancelled ones are known
  const observer = {
    afterHandler: (draft: Draft) => void draft.part(observer),
    newPart: (draft: Draft) => ({
      apply: () => {
        jobs = draft.find(named.jobs)
        withdrawnReminders = draft.find(named.reminders)?.withdrawn?.toSorted() ?? []
      }
    })
  }
  const services = { backlogged, features: [...features, observer], handovers, onResize, outbox }
  const actor = new Activation({ epoch, type, id, key: rowKeys.actorKey(type.name, id) }, code, services)
  const item = itemOf(actor, named, input, (kept) => key = kept)
  actor.load()
  if (item === undefined) actor.wake()
  sandbox.interrupt = () => {
    sandbox.onIdle = constVoid
    const finalizers = actor.stop()
    if (finalizers !== undefined) epoch.env.tasks.run(finalizers)
  }
  let isOffered = false
  sandbox.onIdle = () => {
    if (actor.status._tag !== "Idle" || actor.mailbox.length > 0) return
    if (item !== undefined && !isOffered && actor.problem === undefined) {
      // a wake is a task of its own, and an actor that is called while it loads would repeat it
      actor.isAwake = isOffered = true
      return actor.offer(item)
    }
    const [{ row }, record] = [actor.memory, lastRecord()]
    if (record === undefined || record.outcome === "refused") {
      return void sandbox.refuse(`does not run: ${actor.problem ?? record?.detail}. Correct that first`)
    }
    if (row.collections?.some(({ name }) => name === rowKeys.reminderNames) === true) {
      return void sandbox.refuse("gives its actor more than 16 reminders. Let the clients cause fewer")
    }
    if (row.reminders.filter(([name]) => isNameOfResult(name)).length > 16) {
      return void sandbox.refuse("crashes while 16 other results wait for their next attempts. Correct that first")
    }
    const [crash, error] = [record.detail ?? undefined, record.cause && Cause.squash(record.cause)]
    const { cancelledNames: cancelledJobs = [], withdrawnNames = [] } = jobs ?? {}
    const end: StepEnd = {
      _tag: "Step",
      ...effectsOf(
        epoch,
        row,
        rows,
        input.item._tag === "Reminder" && input.reminders[input.item.name]!.repeat !== undefined
      ),
      cancelledJobs,
      withdrawnReminders,
      renewedJobs: input.item._tag === "Wake" ? cancelledJobs.filter((name) => !withdrawnNames.includes(name)) : [],
      isDeleted: record.isDeleted,
      key,
      crash,
      isPostponed: item?.source === "send" && epoch.steps.every((step) => step.delivery === undefined),
      isPassedOn: isPassedOn(error) || error instanceof TimedOut,
      time: sandbox.lastTime
    }
    sandbox.end = error instanceof Misuse ? refused(end, input, error) : end
    sandbox.onIdle = constVoid
    // the sandbox refuses a task that has left something behind, so a stop must not hide that
    if (!sandbox.isWaiting) sandbox.interrupt()
  }
}
