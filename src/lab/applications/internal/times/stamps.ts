/** Finds the timestamps in what a task or a claim is given, and makes copies in which some of them have moved. */
import * as Record from "effect/Record"
import { types as kinds } from "node:util"
import { outcome, type Value } from "../../../../durable/actors/internal/rows/records.js"
import type { ActorType } from "../../../../durable/actors/internal/schemas/ActorType.js"
import type { Kind } from "../../../../durable/actors/internal/schemas/manifests.js"
import { type Application, startTime } from "../Application.js"
import {
  bytesOf,
  type Entry,
  type Input,
  messagesOf,
  pack,
  type Packed,
  textOfBytes,
  unpack,
  type Wait
} from "../tasks/Task.js"
import type { View } from "../types.js"
import { probeMillis, yearMillis } from "./samples.js"

export type Restamp = <A>(value: A) => A

/** The clock can jump ahead by decades. A number of seconds could also be an amount, so it must be nearer. */
export const isStamp = (millis: number, years = 50): boolean =>
  millis > startTime - 2 * yearMillis && millis < startTime + years * yearMillis

/** Dates, milliseconds and seconds, also as parts of an id. */
const stampsInText = /\d{4}-\d\d-\d\d(T[\d:.]{12}Z)?|(1[89]|[23]\d)\d{11}|(?<!\d)\d{10}(?!\d)/g

/** `next` returns the distance for a timestamp. A field moves only when it is read. */
const moved = (value: unknown, next: (stamp: number) => number): unknown => {
  if (typeof value === "number") {
    const millis = value * 1_000
    return isStamp(value) ? value + next(value) : isStamp(millis, 2) ? value + Math.floor(next(millis) / 1_000) : value
  }
  if (typeof value === "string") {
    return value.replace(stampsInText, (text) => {
      if (!text.includes("-")) return String(moved(Number(text), next)).padStart(text.length, "0")
      const millis = Date.parse(text)
      return isStamp(millis) ? new Date(millis + next(millis)).toISOString().slice(0, text.length) : text
    })
  }
  if (typeof value !== "object" || value === null) return value
  if (kinds.isDate(value)) return new Date(Number(moved(value.getTime(), next)))
  if (Array.isArray(value)) return value.map((part) => moved(part, next))
  if (kinds.isMap(value)) return new Map(Array.from(value, ([key, part]) => [key, moved(part, next)]))
  if (ArrayBuffer.isView(value) || Object.keys(value).length === 0) return value
  const members = Object.entries(value).map(([key, part]) => {
    let copy: unknown
    return [key, { get: () => copy ??= moved(part, next), set: (other: unknown) => copy = other, enumerable: true }]
  })
  return Object.create(Object.getPrototypeOf(value), Object.fromEntries(members))
}

/**
 * Yields results of `use` with moved timestamps, and nothing if it reads none. Each round moves those whose number has a
 * certain bit, so any two of them move apart in some round.
 */
export function* restampings<A>(use: (restamp: Restamp) => A, seen?: Set<number>) {
  for (let bit = 1;; bit *= 2) {
    for (const millis of probeMillis) {
      let count = 0
      const next = (stamp: number): number => {
        seen?.add(stamp)
        return (++count & bit) === 0 ? 0 : millis
      }
      const result = use((value) => moved(value, next) as never) // it is a copy
      if (count < bit) return
      yield [result, millis] as const
    }
  }
}

/** Moves the timestamp that is read at this position. `seen` gets all that are read. */
export const movingOne = (index: number, millis: number, seen: Array<number> = []): Restamp => (value) =>
  moved(value, (stamp) => seen.push(stamp) === index + 1 ? millis : 0) as never // it is a copy

export const restampedView = (view: View, restamp: Restamp): View => ({
  ...view,
  stateOf: (type, id) => restamp(view.stateOf(type, id)),
  rowsOf: (type, id, name) => restamp(view.rowsOf(type, id, name)),
  eventsOf: (type, id) => restamp(view.eventsOf(type, id)),
  entriesOf: (table) => restamp(view.entriesOf(table)),
  executionsOf: (workflow) => restamp(view.executionsOf(workflow))
})

const copier = (type: ActorType, restamp: Restamp) => (kind: Kind, value: Packed): Packed => {
  try {
    return pack(type.write(kind, value[0], restamp(type.read(kind, unpack(type, value), undefined))))
  } catch { // its Schema allows no such value
    return value
  }
}

/** Moves the timestamps in what a table or an actor has answered. */
export const restampedEntry = (
  { types }: Application,
  entry: Entry,
  wait: Wait | undefined,
  restamp: Restamp
): Entry => {
  if (typeof entry !== "object") return entry
  if (wait?._tag === "Read" && wait.ids !== undefined && entry.found !== undefined) {
    const copyOf = copier(types.get(wait.type)!.type, restamp)
    return { ...entry, found: Record.map(entry.found, (state) => copyOf("state", ["", state])[1]) }
  }
  if (entry.value === undefined) return entry
  if (wait?._tag === "Table") return { ...entry, value: JSON.stringify(restamp(JSON.parse(entry.value))) }
  if (wait?._tag !== "Call" && wait?._tag !== "Poll") return entry
  const actors = wait._tag === "Call" ? messagesOf(wait.call) : [wait]
  const restamped = (bytes: Uint8Array, position: number): Uint8Array => {
    const one = outcome.decode(bytes)
    if (one._tag === "Transacted") {
      const { result: given } = one
      const result = given._tag === "Committed"
        ? { ...given, answers: given.answers.map(restamped) }
        : { ...given, reason: { ...given.reason, outcome: restamped(given.reason.outcome, given.position) } }
      return outcome.encode({ ...one, result })
    }
    const { type } = types.get(actors[position]!.to.type)!
    const copy = (kind: Kind, value: Value) => unpack(type, copier(type, restamp)(kind, pack(value)))
    return outcome.encode(
      one._tag === "Success" || one._tag === "Failure"
        ? { ...one, value: copy(one._tag === "Success" ? "success" : "failure", one.value) }
        : one._tag === "Events"
        ? { ...one, values: one.values.map((value) => copy("event", value)) }
        : one
    )
  }
  return { ...entry, value: textOfBytes(restamped(bytesOf(entry.value), 0)) }
}

export const restampedInput = ({ types }: Application, input: Input, restamp: Restamp): Input => {
  if (input._tag === "Client") return input
  const copy = copier(types.get(input.actor.type)!.type, restamp)
  if (input._tag === "Job") return { ...input, job: copy("message", input.job) }
  const withCopy = <A extends { readonly message: Packed }>(one: A): A => ({
    ...one,
    message: copy("message", one.message)
  })
  const { item, reminders, stored: { rows, state } } = input
  return {
    ...input,
    item: item._tag === "Call" ? { ...item, call: withCopy(item.call) } : item._tag === "Send" ? withCopy(item) : item,
    reminders: Record.map(reminders, withCopy),
    stored: {
      ...input.stored,
      state: state && copy("state", ["", state])[1],
      rows: rows && Record.map(rows, (all, name) => Record.map(all, (row) => copy("collection", [name, row])[1]))
    }
  }
}
