/**
 * What the clock can show when a task reads it. It shows the earliest possible time, or it jumps:
 *
 * - to a *boundary* of the task, at which the task begins to do something else. Within two boundaries the earliest time stands for
 *   all, because later tasks can jump for themselves;
 * - to a time that may matter later, if the task keeps what it reads. A run has only a few of these jumps.
 */
import * as Duration from "effect/Duration"
import { Restart } from "../Application.js"
import { placeOf } from "../tasks/perform.js"
import type { Entry } from "../tasks/Task.js"
import { endOfDay, farMillis, ladderMillis } from "../times/samples.js"
import type { Task } from "./cells.js"
import type { Move } from "./Move.js"

const maxStamps = 6
const maxMoments = 24

/** Remembers times that the application has kept, for as long as a boundary can follow from them. */
export const addStamps = (move: Move, added: ReadonlyArray<number>): void => {
  if (!move.isTimed) return
  const reach = Math.max(0, ...move.runner.times.offsets)
  const all = move.get("count", "jumps") === undefined ? [] : [...move.get("stamps", "") ?? [], ...added]
  const kept = [...new Set(all)].filter((stamp) => stamp + reach > move.now).sort((a, b) => a - b).slice(0, maxStamps)
  move.set("stamps", "", kept.length === 0 ? undefined : kept)
}

/** Returns both sides of each boundary that lies ahead of any task, and the times whose own boundaries would meet those. */
const momentsOf = (move: Move, listed: ReadonlyArray<number>, leads: ReadonlyArray<number>): ReadonlyArray<number> => {
  const offsets = [0, ...move.runner.times.offsets]
  const ahead = (move.get("stamps", "") ?? []).flatMap((stamp) => offsets.map((offset) => stamp + offset))
  const spans = [...listed, ...leads.flatMap((lead) => offsets.map((offset) => lead + offset))]
  const all = [
    ...ahead.flatMap((time) => [time - 1, time]),
    ...ahead.flatMap((time) => spans.flatMap((span) => span > 0 ? time - span : []))
  ]
  return [...new Set(all)].filter((time) => time > move.now).slice(0, maxMoments)
}

const listedJumps = (move: Move, { input }: Task, listed: ReadonlyArray<number>): ReadonlyArray<number> => {
  const { application: { dates }, now } = move
  const dues = input._tag === "Step" ? Object.values(input.reminders).map(({ due }) => due - now) : []
  const ends = [...listed, ...dates.map((date) => date - now)]
  // a window may end at a deadline
  const early = ends.flatMap((end) => listed.map((millis) => end - millis))
  const jumps = [0, ...ends, ...dues, ...early].filter((millis) => millis >= 0).flatMap((one) => [one, one + 1])
  return [...jumps, ...listed.map((millis) => Math.max(0, millis - 1)), farMillis]
}

/** Code that rounds the time errs most right before a rollover. */
const derivedJumps = ({ now, runner }: Move, { input }: Task, hasList: boolean): ReadonlyArray<number> => {
  const kind = runner.times.derived.get(placeOf(input))
  return kind === undefined ? [] : [endOfDay(now) - now, ...kind === "computed" && !hasList ? ladderMillis : []]
}

export const timeFor = (move: Move, name: string, task: Task, tape: ReadonlyArray<Entry>): number => {
  const { application: { clock, countsAllJumps, dates }, now, runner: { times } } = move
  if (typeof clock !== "object") throw new Restart({ clock: "stored" })
  const { boundaries, isFirstRead, isKept, leads } = times.useOf(task.input, tape, now)
  const listed = isKept || clock.length + dates.length > 0 ? listedJumps(move, task, clock) : []
  const rollover = now === move.application.start ? [endOfDay(now)] : []
  const found = [...boundaries, ...isKept ? [...momentsOf(move, clock, leads), ...rollover] : []].map((time) =>
    time - now
  )
  if (move.get("count", "jumps") !== undefined) times.mayJump(task.input, now)
  let jump = move.choose([
    ...new Set([0, ...listed, ...found, ...derivedJumps(move, task, clock.length + dates.length > 0)])
  ])
  // a task that measures its own duration could move the clock in each of endless attempts
  const isFree = boundaries.includes(now + jump) && isFirstRead && !countsAllJumps
  const mayAdd = listed.includes(jump) && jump !== farMillis
  if (jump > 0 && !isFree) move.spend("jumps")
  // the order of the jumps in a row does not matter, so they get shorter
  for (let last = mayAdd ? jump : 0; last > 0; jump += last) {
    last = move.choose([0, ...clock.filter((millis) => millis <= last)])
    if (last > 0) move.spend("jumps")
  }
  if (jump > 0) {
    move.isOptional = true
    if (task.input._tag === "Step") move.set("task", name, { ...task, beforeJump: now })
    move.reach(now + jump)
    const date = dates.length > 0 ? `, to ${new Date(now + jump).toISOString()}` : ""
    move.note("time", "the clock", `advances by ${Duration.format(Duration.millis(jump))}${date}`)
  }
  addStamps(move, isKept ? leads.map((lead) => now + jump + lead) : [])
  return now + jump
}
