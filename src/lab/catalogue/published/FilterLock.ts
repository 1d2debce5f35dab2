/**
 * The filter lock for N processes: the generalisation of Peterson's algorithm (Information Processing Letters 12(3),
 * 1981) in section 2.4 of Herlihy and Shavit's "The Art of Multiprocessor Programming".
 *
 * Guarantee: at most one process is in the critical section, and there is no deadlock. Each process passes N-1 levels.
 * It announces its level, makes itself the victim there, and looks at the others one by one, until each is below this
 * level or another process is the victim. Each look is a separate step. Counts of this package: 88 states for 2
 * processes, 7,101 for 3 and 1,020,980 for 4.
 */
import type { Action, ActionModel } from "../../model/ActionModel.js"
import { assign } from "../../model/ActionModel.js"
import { actionEntry, whole } from "../../model/Entry.js"
import { makeActions } from "../internal/models.js"
import { upTo } from "./Quorums.js"

interface Place {
  /**
   * The next step: `choose` a level, `raise` to it, `yield` there, `turn` to a process, `look` at it, `count` it,
   * `enter` and `leave`. Choose, turn and count are steps within the process.
   */
  readonly at: "choose" | "raise" | "yield" | "turn" | "look" | "count" | "enter" | "leave"
  readonly level: number
  /** The number of other processes that were looked at. */
  readonly seen: number
}

export type Variables = {
  readonly [process: `process.${number}`]: Place
  readonly [inside: `inside.${number}`]: boolean
  readonly [level: `level.${number}`]: number
  readonly [victim: `victim.${number}`]: number
}

/** The planted bugs by name. */
const mutants = {
  "look-at-one": "a process checks only the process after it",
  "skip-a-level": "a process that passed a level skips the one above"
} as const

export type Mutant = keyof typeof mutants

/** Builds the model for this number of processes. */
export const filterLock = (nodes: number, mutant?: Mutant): ActionModel<Variables> => {
  const all = upTo(nodes - 1)
  const levels = upTo(nodes - 1).slice(1)
  const slots = all.map((p) => `inside.${p}` as const)
  const step = mutant === "skip-a-level" ? 2 : 1
  const actions = all.flatMap((self): ReadonlyArray<Action<Variables>> => {
    const mine = `process.${self}` as const
    const others = [...all.slice(self + 1), ...all.slice(0, self)]
    const watched = mutant === "look-at-one" ? others.slice(0, 1) : others
    const go = (place: Place) => assign(mine, place)
    /** A step within the process. */
    const local = (at: Place["at"], next: (place: Place) => Place): Action<Variables> => ({
      name: `${at}(${self})`,
      reads: [mine],
      step: (v) => v[mine]!.at === at ? [go(next(v[mine]!))] : []
    })
    return [
      local("choose", ({ level }) => ({ at: level < nodes ? "raise" : "enter", level, seen: 0 })),
      {
        name: `raise(${self})`,
        reads: [mine],
        step: (v) =>
          v[mine]!.at === "raise" ? [{ ...go({ ...v[mine]!, at: "yield" }), [`level.${self}`]: v[mine]!.level }] : []
      },
      ...levels.map((level): Action<Variables> => ({
        name: `yield(${self}, ${level})`,
        reads: [mine],
        step: (v) =>
          v[mine]!.at === "yield" && v[mine]!.level === level
            ? [{ ...go({ ...v[mine]!, at: "turn" }), [`victim.${level}`]: self }]
            : []
      })),
      local(
        "turn",
        (place) =>
          place.seen < watched.length ? { ...place, at: "look" } : { at: "choose", level: place.level + step, seen: 0 }
      ),
      ...levels.flatMap((level) =>
        watched.map((whom, i): Action<Variables> => ({
          name: `look(${self}, ${level}, ${whom})`,
          reads: [mine, `level.${whom}`, `victim.${level}`],
          step: (v) => {
            const place = v[mine]!
            if (place.at !== "look" || place.level !== level || place.seen !== i) return []
            const mustWait = v[`level.${whom}`]! >= level && v[`victim.${level}`] === self
            return mustWait ? [] : [go({ ...place, at: "count" })]
          }
        }))
      ),
      local("count", (place) => ({ ...place, at: "turn", seen: place.seen + 1 })),
      {
        name: `enter(${self})`,
        reads: [mine],
        step: (v) => v[mine]!.at === "enter" ? [{ ...go({ ...v[mine]!, at: "leave" }), [`inside.${self}`]: true }] : []
      },
      {
        name: `leave(${self})`,
        reads: [mine],
        step: (v) =>
          v[mine]!.at === "leave"
            ? [{ ...go({ at: "choose", level: 1, seen: 0 }), [`inside.${self}`]: false, [`level.${self}`]: 0 }]
            : []
      }
    ]
  })
  const inside = (v: Variables): number => slots.filter((p) => v[p]).length
  return makeActions<Variables>({
    name: "filter-lock",
    initial: [{
      ...Object.fromEntries(
        all.flatMap((
          p
        ) => [[`process.${p}`, { at: "choose", level: 1, seen: 0 }], [`inside.${p}`, false], [`level.${p}`, 0]])
      ),
      ...Object.fromEntries(levels.map((level) => [`victim.${level}`, 0]))
    }],
    actions,
    properties: [
      { name: "mutual exclusion", kind: "always", reads: slots, holds: (v) => inside(v) <= 1 },
      { name: "no deadlock", kind: "noDeadlock", done: () => false },
      ...slots.map((slot, p) => ({
        name: `process ${p} enters`,
        kind: "sometimes" as const,
        reads: [slot],
        holds: (v: Variables) => v[slot]!
      }))
    ]
  })
}

/** The entry for the catalogue. */
export const filterLockEntry = actionEntry(
  {
    name: "filter-lock",
    summary: "mutual exclusion of N processes through N-1 levels",
    elsewhere: "Herlihy and Shavit, section 2.4",
    parameters: { nodes: whole("number of processes", 3, 2, 6) },
    mutants
  },
  ({ nodes }, mutant) => filterLock(nodes, mutant)
)
