/** What a model check shows of executions: their results to claims, and their events to the reader of a counterexample. */
import * as Schema from "effect/Schema"
import { errorsOf } from "../../../fibers/Causes.js"
import { jsonOf } from "../../../network/codec/effect3/decoding.js"
import type { Presentation } from "../../actors/internal/attachments.js"
import type { JournalRecord, NoteRecord, StepRecord } from "../../actors/internal/journal/Journal.js"
import { type AnyWorkflow } from "./effectWorkflows.js"
import {
  describeKey,
  type Entry,
  executionIdIn,
  hasEnded,
  keys,
  racePrefix,
  type State,
  typeName,
  workflowIn
} from "./execution/data.js"
import type { Execution, Fire } from "./execution/declaration.js"
import { describeExit, exitOf } from "./exits.js"
import { outlines } from "./outlines.js"

const decode = (schema: unknown, value: unknown): unknown => Schema.decodeUnknownSync(jsonOf(schema))(value)

const executionsOf: Presentation["executionsOf"] = (given, { ids, rowsOf, stateOf }) => {
  const workflow = given as AnyWorkflow // the type of the view asks for one
  return ids.filter((id) => workflowIn(id) === workflow._tag).flatMap((id) => {
    // the Schemas of the type have decoded them
    const [{ length, status }, history] = [stateOf(id) as State, rowsOf(id, "history") as ReadonlyMap<number, Entry>]
    const payload = [...history.values()].find(({ kind }) => kind === "payload")
    if (payload === undefined) return []
    const exit = hasEnded(status) ? exitOf(history.get(length - 1)!.value) : undefined
    const errors = exit?._tag === "Failure" ? [...errorsOf(exit.cause)] : []
    return {
      executionId: executionIdIn(id),
      payload: decode(workflow.payloadSchema, JSON.parse(payload.value)),
      status,
      result: exit?._tag === "Success" ? decode(workflow.successSchema, exit.value) : undefined,
      error: errors.length === 0 ? undefined : decode(workflow.errorSchema, errors[0])
    }
  })
}

/** Returns a text such as ` with "paid"`. */
const withExit = (text: string): string => {
  const exit = exitOf(text)
  if (exit._tag === "Failure") return ` with a failure: ${describeExit(text)}`
  return exit.value === undefined || exit.value === null ? "" : ` with ${JSON.stringify(exit.value)}`
}

const textOfEntry = ({ kind, name, number, value }: Entry, nameOfActor: (id: string) => string): string | undefined => {
  switch (kind) {
    case "activity":
      return `ends ${describeKey(keys.activity(name, number))}${withExit(value)}`
    case "signal":
      return name.startsWith(racePrefix)
        ? `ends the race ${JSON.stringify(name.slice(racePrefix.length))}${withExit(value)}`
        : `completes ${describeKey(keys.deferred(name))}${withExit(value)}`
    case "sleep":
      return `begins ${describeKey(keys.deferred(name))}`
    case "start":
    case "detach":
      return `starts ${nameOfActor(name)}`
    case "ending":
      return `begins its compensations${number === 1 ? ", because it was interrupted" : withExit(value)}`
    default:
      return undefined
  }
}

type Told = Parameters<NonNullable<typeof Execution._M>>[0] | Fire

/** Returns undefined for a step that only serves the engine. */
const textOfStep = (step: StepRecord, from: string, nameOfActor: (id: string) => string): string | undefined => {
  const [message, before, after] = [step.message as Told, step.before as State, step.after as State]
  const isIgnored = before.length === after.length
  const arrival = (text: string): string => isIgnored ? `${text}, which changes nothing` : text
  switch (message._tag) {
    case "Start":
      return arrival(`is started by ${from}`)
    case "Signal":
      return arrival(`gets the signal ${JSON.stringify(message.name)}${withExit(message.exit)} from ${from}`)
    case "Interrupt":
      return arrival(`is interrupted by ${from}`)
    case "Terminate":
      return arrival(`is terminated by ${from}`)
    case "Resume":
      return `is resumed by ${from}`
    case "ChildEnded":
      return arrival(`learns that ${nameOfActor(message.child)} has ended${withExit(message.exit)}`)
    case "Fire":
      return arrival(`reaches the end of ${describeKey(keys.deferred(message.name))}`)
    case "Write": {
      const text = message.entries.flatMap((entry) => textOfEntry(entry, nameOfActor) ?? []).join(", and ")
      return text === "" ? undefined : isIgnored ? `${text}, but does not store that: it is late, or repeated` : text
    }
    case "Rest":
      if (step.answer !== true || message.status === "running") return undefined
      return message.status === "suspended"
        ? `is suspended${withExit(message.failure)}`
        : `waits for ${message.waits.map(describeKey).join(" or ")}`
    case "Block":
      return step.answer === true ? `is BLOCKED, because ${message.cause}` : undefined
    case "End":
      if (isIgnored) return undefined
      if (message.status === "failed") return `has failed: ${describeExit(message.exit)}`
      if (message.status === "succeeded") return `has succeeded${withExit(message.exit)}`
      return message.status === "interrupted" ? "has been interrupted" : `has ${message.status}`
    default:
      return undefined
  }
}

/** An execution is named by its payload, because its id is a hash. */
const namesIn = (records: ReadonlyArray<JournalRecord>): ReadonlyMap<string, string> =>
  new Map(records.flatMap((record) => {
    if (record._tag !== "Step" || record.actor.type !== typeName) return []
    const [{ id }, message] = [record.actor, record.message as Told]
    const payload = message._tag === "Start" && message.payload.length <= 60 ? message.payload : undefined
    return payload === undefined ? [] : [[id, `${workflowIn(id)} ${payload}`] as const]
  }))

const retell: Presentation["retell"] = (records) => {
  const names = namesIn(records)
  const nameOfActor = (id: string): string => names.get(id) ?? id
  const isOwn = (who: NoteRecord["who"] | undefined) => typeof who === "object" && who.type === typeName
  const whoOf = <A extends NoteRecord["who"] | undefined>(who: A) =>
    typeof who === "object" && isOwn(who) ? nameOfActor(who.id) : who
  const renamed = (text: string): string =>
    [...names].reduce((result, [id, name]) => result.replaceAll(`${typeName} ${JSON.stringify(id)}`, () => name), text)
      .replace(/\b(?:the|its) job Run\b(?: \{[^}]*\})?/, "its body")
  return records.flatMap((record): JournalRecord | ReadonlyArray<JournalRecord> => {
    const who = record._tag === "Note" ? record.who : record.actor
    // the step that handles such a call tells it
    const deeds = record.deeds?.filter((deed) => !deed.startsWith(`calls ${typeName} "`)).map(renamed) ?? []
    const note = (text: string, isUnusual = false): NoteRecord => (
      { _tag: "Note", time: record.time, kind: "call", who: whoOf(who), text: renamed(text), deeds, isUnusual }
    )
    if (record._tag === "Note") {
      const isHeading = record.deeds !== undefined && record.isUnusual !== true
      return isHeading && deeds.length === 0 ? [] : { ...record, who: whoOf(who), text: renamed(record.text), deeds }
    }
    if (!isOwn(who)) return { ...record, ...record._tag === "Step" && { from: whoOf(record.from) }, deeds }
    if (record._tag === "Job") {
      if (record.status === "failed") return note(`ends a run of its body: ${record.detail}`, true)
      return record.status === "started" ? note("runs its body from the beginning") : []
    }
    if (record.outcome !== "succeeded") return record
    const from = whoOf(record.from)
    const sender = typeof from === "object" ? `${from.type} ${JSON.stringify(from.id)}` : from ?? ""
    const text = textOfStep(record, sender, nameOfActor)
    return text === undefined ? [] : note(text + (record.remark ?? ""), record.remark !== undefined)
  })
}

export const presentation: Presentation = {
  executionsOf,
  retell,
  // A second arrival of the first five changes nothing. One of the others can at most end the run that has sent it, or show it
  // later entries, as the loss of its host does. A second `Resume` or `Interrupt` can start another run, so these two are missing
  repeatable: ["Start", "Signal", "Terminate", "Look", "Read", "Begin", "Write", "Rest", "Block", "End"],
  outlines,
  assumptions: [
    "a call that the engine of workflows repeats does no more than a slow call or the loss of a host, unless it resumes or interrupts",
    "states that differ only in the bookkeeping of that engine, such as the numbers of its runs, have the same future",
    "no execution of a workflow and no early signal expires, and each caller of a workflow outlasts any outage",
    "a workflow does the same whether it waits in memory or is replayed. The check replays it after each wait"
  ]
}
