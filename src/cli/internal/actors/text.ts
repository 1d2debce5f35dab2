/**
 * Text for terminals. Ids, states and errors come from the users of an application, so they must neither fake lines nor
 * control the terminal. People copy ids and keys into the next command, so a table cuts only its last column.
 */
import process from "node:process"
import type { TaskKeys } from "../../../cluster/contract/actors/data.js"
import { duration, word } from "../../../cluster/contract/actors/words.js"
import { safe } from "../../../core/internal/safeText.js"

export { duration, safe, word }

interface Named {
  readonly type: string
  readonly id: string
  readonly task?: TaskKeys | undefined
}

/** A task is named by its keys, because its id is only a shard. */
export const nameOf = ({ id, task, type }: Named): string => {
  if (task === undefined) return `${word(type)} ${word(id)}`
  const key = task.key === undefined ? "" : ` ${word(task.key)}`
  const serialKey = task.serialKey === undefined ? "" : ` (serial key ${word(task.serialKey)})`
  return `task ${word(type)}${key}${serialKey}`
}

export type Cell = string | number | null | undefined

/** Returns aligned lines. With `isCut`, the last column ends at the edge of a terminal. */
export const table = (
  headings: ReadonlyArray<string>,
  rows: ReadonlyArray<ReadonlyArray<Cell>>,
  isCut = false
): ReadonlyArray<string> => {
  const lines = [...headings.length === 0 ? [] : [headings], ...rows].map((row) =>
    row.map((cell) => safe(String(cell ?? "-")))
  )
  const widths = (lines[0] ?? []).map((_, column) =>
    Math.min(48, Math.max(...lines.map((line) => line[column]!.length)))
  )
  const edge = isCut && process.stdout.isTTY ? process.stdout.columns || 80 : Infinity
  return lines.map((line) => {
    const first = line.slice(0, -1).map((cell, column) => `${cell.padEnd(widths[column]!)}  `).join("")
    const [last, room] = [line.at(-1)!, Math.max(20, edge - first.length)]
    return (first + (last.length > room ? `${last.slice(0, room - 1)}…` : last)).trimEnd()
  })
}

export const time = (millis: number): string => new Date(millis).toJSON()?.replace(/\.\d+Z$/, "Z") ?? "never"
