/**
 * Builds the changes that a repair makes to a history. Each entry keeps its position, and the outcome is a history that any run
 * can replay: an entry is either set aside, or loses its turn, so that the body gets its result whenever it asks.
 */
import { type Entry, entryOf, keys, sizeOf } from "../execution/data.js"
import type { Amend } from "../execution/declaration.js"
import { defectExit, describeExit, isSuccess, voidExit } from "../exits.js"

export type Amendment = Pick<Amend, "added" | "children" | "freedBytes" | "replaced" | "timers" | "unsettled">

export type Fate = "stays" | "losesTurn" | "aside"

/** One step stores all changes, so an entry that is set aside loses a longer value. */
const maxKeptLength = { success: 200, failure: 8_000 }

const shortened = (exit: string): string =>
  isSuccess(exit)
    ? exit.length <= maxKeptLength.success ? exit : voidExit
    : exit.length <= maxKeptLength.failure
    ? exit
    : defectExit(describeExit(exit))

const changed = (entry: Entry, fate: Fate): Entry => {
  const { at, kind, millis, name, number, turn, value } = entry
  if (fate === "stays" || (kind === "cut" && name === "")) return entry
  if (fate === "aside") return entryOf("cut", { at, millis, number, value: shortened(value), aside: { kind, name } })
  return turn === null ? entry : { ...entry, turn: null }
}

const settledBy = ({ kind, name }: Entry): ReadonlyArray<string> =>
  kind === "child" ? [keys.child(name)] : kind === "signal" || kind === "timer" ? [keys.deferred(name)] : []

/** The end of an execution has cancelled its timers, and it has ignored its children since. So it takes up those without a result. */
export const amendmentOf = (
  entries: ReadonlyArray<Entry>,
  fateOf: (entry: Entry, position: number) => Fate,
  added: ReadonlyArray<Entry>
): Amendment => {
  const next = entries.map((entry, position) => changed(entry, fateOf(entry, position)))
  const replaced = next.flatMap((entry, position) => entry === entries[position] ? [] : [{ position, entry }])
  const settled = new Set([...next, ...added].flatMap(settledBy))
  return {
    added,
    replaced,
    freedBytes: replaced.reduce((sum, { entry, position }) => sum + sizeOf(entries[position]!) - sizeOf(entry), 0),
    unsettled: entries.flatMap(settledBy).filter((key) => !settled.has(key)),
    timers: next.filter(({ kind, name }) => kind === "sleep" && !settled.has(keys.deferred(name)))
      .map(({ at, name, number }) => ({ name, dueAt: at + number })),
    children: next.flatMap(({ kind, name: id }, position) =>
      kind === "start" && !settled.has(keys.child(id)) ? [{ id, position }] : []
    )
  }
}
