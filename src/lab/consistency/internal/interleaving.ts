/**
 * Searches for an interleaving of sessions that a set of objects allows. The search is depth first and remembers
 * configurations that lead nowhere.
 *
 * Units are tried by number. They are numbered by their calls, because an order close to that of the calls often works.
 * Two sound prunings: a unit that is pure in every state and legal now is placed without a branch point, and an
 * optional unit that would change nothing is not tried. The caller may pass an order that every interleaving must keep.
 */
import { Exhausted, type Spending } from "./dataflow.js"
import type { Meter } from "./transitions.js"

/** One step of a unit: an operation class on one object. */
export interface UnitStep {
  readonly object: number
  readonly operationClass: number
}

/** Steps that take effect together. */
export interface Unit {
  readonly steps: ReadonlyArray<UnitStep>
  readonly isPure: boolean
  readonly isOptional: boolean
}

/** An object compiled to integers. Its initial state is 0, and `next` returns -1 for an illegal step. */
export interface CompiledObject {
  readonly next: (state: number, operationClass: number) => number
}

export interface Problem {
  readonly units: ReadonlyArray<Unit>
  /** The units of each session in its order. Only the last one may be optional. */
  readonly sessions: ReadonlyArray<ReadonlyArray<number>>
  readonly objects: ReadonlyArray<CompiledObject>
  /** Returns how many units of a session must come before this unit. */
  readonly before?: (unit: number, session: number) => number
  /** Additional conditions of the caller. It is notified of every unit that is placed or taken back. */
  readonly guard?: Guard
}

export interface Guard {
  readonly allows: (unit: number) => boolean
  readonly placed: (unit: number) => void
  readonly takenBack: (unit: number) => void
  /** The state that the caller keeps in addition to `objects`. Equal texts mean equal futures. */
  readonly configuration: () => string
}

/** Returns the units in an order that all objects allow, or undefined if no such order exists. Throws `Exhausted`. */
export const interleave = (problem: Problem, spending: Spending, meter: Meter): ReadonlyArray<number> | undefined => {
  const { before, guard, objects, sessions, units } = problem
  const width = sessions.length
  const positions = new Int32Array(width)
  const states = new States(objects.length)
  const required = units.reduce((sum, { isOptional }) => sum + (isOptional ? 0 : 1), 0)
  const placed = { required: 0 }
  const dead = new Set<string>()
  const chosen: Array<number> = []
  const isCommitted: Array<boolean> = []
  /** The moment before each chosen unit. */
  const moments: Array<number> = []

  const configuration = () => {
    spending.step((width + objects.length) >>> 4)
    return `${positions.join()}|${states.values.join()}|${guard?.configuration() ?? ""}`
  }
  const schedule = (session: number): boolean => {
    spending.step(1 + (width >>> 4))
    const unit = sessions[session]![positions[session]!]
    if (unit === undefined) return false
    if (before !== undefined) {
      for (let other = 0; other < width; other++) if (before(unit, other) > positions[other]!) return false
    }
    if (guard?.allows(unit) === false) return false
    const { isOptional, isPure, steps } = units[unit]!
    const { moment } = states
    let isChanged = false
    for (const { object, operationClass } of steps) {
      const state = states.values[object]!
      const next = objects[object]!.next(state, operationClass)
      if (next < 0) {
        states.revert(moment)
        return false
      }
      if (next === state) continue
      isChanged = true
      states.set(object, next)
    }
    if (isOptional && !isChanged) return false
    chosen.push(session)
    isCommitted.push(isPure)
    moments.push(moment)
    positions[session]!++
    if (!isOptional) placed.required++
    guard?.placed(unit)
    return true
  }
  const takeBack = (): number => {
    const session = chosen.pop()!
    states.revert(moments.pop()!)
    positions[session]!--
    const unit = sessions[session]![positions[session]!]!
    if (!units[unit]!.isOptional) placed.required--
    guard?.takenBack(unit)
    return unit
  }
  /** The session whose next unit has the smallest number that is at least `from`, or -1. */
  const candidate = (from: number): number => {
    let best = -1
    let smallest = units.length
    for (let session = 0; session < width; session++) {
      const unit = sessions[session]![positions[session]!]
      if (unit === undefined || unit < from || unit >= smallest) continue
      best = session
      smallest = unit
    }
    return best
  }

  let from = 0
  while (placed.required < required) {
    let session = candidate(from)
    while (session >= 0 && !schedule(session)) session = candidate(sessions[session]![positions[session]!]! + 1)
    const isPlaced = session >= 0
    if (isPlaced && (dead.size === 0 || !dead.has(configuration()))) {
      from = 0
      continue
    }
    if (!isPlaced) {
      const key = configuration()
      dead.add(key)
      meter.bytes += 2 * key.length + 64
      if (meter.bytes > meter.limit) throw new Exhausted("memory")
    }
    let wasCommitted = true
    while (wasCommitted) {
      if (chosen.length === 0) return undefined
      wasCommitted = isCommitted.pop()!
      from = takeBack() + 1
    }
  }
  const at = new Int32Array(width)
  return chosen.map((session) => sessions[session]![at[session]!++]!)
}

/** The states of all objects, with an undo log. A moment is a position in this log. */
class States {
  readonly values: Int32Array
  private readonly changed: Array<number> = []
  private readonly previous: Array<number> = []

  constructor(objects: number) {
    this.values = new Int32Array(objects)
  }

  get moment(): number {
    return this.changed.length
  }

  set(object: number, state: number): void {
    this.changed.push(object)
    this.previous.push(this.values[object]!)
    this.values[object] = state
  }

  revert(moment: number): void {
    while (this.changed.length > moment) this.values[this.changed.pop()!] = this.previous.pop()!
  }
}
