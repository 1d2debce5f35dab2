/**
 * The rules of queries. A read of the store is no snapshot, because each actor may be in a partition of its own. So it shows
 * each actor as it was at any moment between the beginning and the end of the read.
 */
import * as Record from "effect/Record"
import { Restart } from "../Application.js"
import { type Address, type Read, type Readings, runtimeMark, unpack } from "../tasks/Task.js"
import { type Cells, keyOf } from "./cells.js"
import type { Move } from "./Move.js"

const readsOf = (move: Move, type: string): Cells["reads"] => move.get("reads", type) ?? {}

/** Returns what a read gets of an actor now, or null for nothing. */
const sightOf = (move: Move, { ids, index, type: name }: Read, id: string): string | null => {
  if (ids !== undefined && !Object.hasOwn(ids, id)) return null
  const key = keyOf({ type: name, id })
  const { rows, state } = move.get("actor", key)?.stored ?? {}
  if (ids !== undefined) return state ?? null
  if (index === undefined) {
    const reminders = Object.keys(move.get("reminders", key)?.all ?? {})
    return (state ?? rows) !== undefined || reminders.some((one) => !one.startsWith(runtimeMark)) ? "" : null
  }
  if (state === undefined) return null
  const { type } = move.application.types.get(name)!
  const value = type.read("state", unpack(type, ["", state]), undefined)
  return type.indexes.find((one) => one.name === index)!.keyOf(value) ?? null
}

/** `name` has the task and the number of its wait. */
export const beginRead = (move: Move, name: string, read: Read): void => {
  const { queriedTypes } = move.application
  if (!queriedTypes.includes(read.type)) throw new Restart({ queriedTypes: [...queriedTypes, read.type] })
  move.set("reads", read.type, { ...readsOf(move, read.type), [name]: { read, earlier: {} } })
}

export const endRead = (move: Move, name: string, { type }: Read): void => {
  const rest = Object.entries(readsOf(move, type)).filter(([other]) => other !== name)
  move.set("reads", type, rest.length === 0 ? undefined : Object.fromEntries(rest))
}

/** Runs `commit`, and lets the reads that are under way remember what they could have seen before it. */
export const amongReads = (move: Move, { id, type }: Address, commit: () => void): void => {
  if (!move.application.queriedTypes.includes(type)) return commit()
  const before = Record.map(readsOf(move, type), ({ read }) => sightOf(move, read, id))
  commit()
  move.set("ids", type, { ...move.get("ids", type), [id]: true })
  for (const [name, { earlier, read }] of Object.entries(readsOf(move, type))) {
    if (before[name] === sightOf(move, read, id)) continue
    const sights = [...new Set([...Object.hasOwn(earlier, id) ? earlier[id]! : [], before[name]!])]
    move.set("reads", type, { ...readsOf(move, type), [name]: { read, earlier: { ...earlier, [id]: sights } } })
  }
}

export const resultOfRead = (move: Move, name: string, read: Read): Readings => {
  const earlier = new Map(Object.entries(readsOf(move, read.type)[name]?.earlier ?? {}))
  return Object.fromEntries(
    Object.keys(move.get("ids", read.type) ?? {}).flatMap((id) => {
      const sight = move.choose([...new Set([sightOf(move, read, id), ...earlier.get(id) ?? []])])
      return sight === null ? [] : [[id, sight]]
    })
  )
}

export const textOfRead = ({ ids, index, type }: Read): string =>
  index !== undefined ? `the index ${index} of ${type}` : ids === undefined ? `the ids of ${type}` : `states of ${type}`
