/** The history of an execution as a run has it in memory, arranged for the questions of a replay. */
import type { JobNote } from "../../rows/records.js"
import { clockPrefix, type Entry, keys, sizeOf, type Turn } from "../execution/data.js"

export interface Result {
  readonly exit: string
  readonly position: number
  /** True if a signal, a timer or a child has brought it, and no activity. */
  readonly hasArrived: boolean
}

/** The body has got a result. A replay repeats these moments in their order. */
export interface TakenTurn extends Turn {
  readonly key: string
}

/** The Schemas with which an activity has first called each type of actors. The keys of its calls depend on them. */
export interface Pins {
  readonly formats: JobNote["formats"]
  /** The number of times that an operator has let its calls take effect again. */
  readonly generation: number
  readonly position: number
}

const sleepKey = new RegExp(`^(deferred|activity \\d+) ${clockPrefix}`)

/** A sleep until a date gets shorter with each replay, and Effect leaves it out when nothing remains. */
export const isSleep = (key: string): boolean => sleepKey.test(key)

export class History {
  length = 0
  bytes = 0
  /** The part of them that counts against the limits of the execution. */
  readonly own = { entries: 0, bytes: 0 }
  payload = ""
  readonly results = new Map<string, Result>()
  readonly turns: Array<TakenTurn> = []
  readonly keysWithTurns = new Set<string>()
  /** The keys of the clocks and children that have been started. A child that is only detached maps to false. */
  readonly started = new Map<string, boolean>()
  readonly patches = new Map<string, boolean>()
  /**
   * The patches that apply, and after which the body's own fiber has got no result. Nothing else would show that code without
   * their markers takes the old path, as it does after a rollback.
   */
  freshPatches: ReadonlyArray<TakenTurn> = []
  /** By the names of the activities. */
  readonly pins = new Map<string, Pins>()
  /** The positions of the latest `resume`, of the latest one with `force`, and of the latest entry from outside. */
  readonly latest = { resume: -1, force: -1, arrival: -1 }
  /** An activity may have begun before the interruption if it was asked for after at most `turns` turns. */
  interruption: { readonly position: number; readonly turns: number } | undefined = undefined
  /** Set when the outcome is fixed, and only compensations remain. */
  ending: { readonly exit: string; readonly isInterrupted: boolean } | undefined = undefined

  add(entry: Entry): void {
    const { kind, name, number, turn, value } = entry
    const position = this.length++
    this.bytes += sizeOf(entry)
    if (kind !== "signal" && kind !== "resume") {
      this.own.entries++
      this.own.bytes += sizeOf(entry)
    }
    switch (kind) {
      case "payload":
        return void (this.payload = value)
      case "activity":
        this.results.set(keys.activity(name, number), { exit: value, position, hasArrived: false })
        return this.addTurn(keys.activity(name, number), turn)
      case "signal":
      case "timer":
      case "child":
        this.latest.arrival = position
        this.results.set(kind === "child" ? keys.child(name) : keys.deferred(name), {
          exit: value,
          position,
          hasArrived: true
        })
        return
      case "received":
        return this.addTurn(name, turn)
      case "sleep":
        return void this.started.set(keys.deferred(name), true)
      case "start":
      case "detach":
        return void this.started.set(keys.child(name), kind === "start" || this.started.get(keys.child(name)) === true)
      case "patch":
        if (number === 1 && turn !== null) {
          this.freshPatches = [...this.freshPatches, { ...turn, key: keys.patch(name) }]
        }
        return void this.patches.set(name, this.patches.get(name) ?? number === 1)
      case "calls":
        return this.pin(name, { formats: JSON.parse(value), generation: number, position })
      case "interrupt":
        return void (this.interruption = {
          position: this.interruption?.position ?? position,
          turns: number === 1 ? this.turns.length : -1
        })
      case "resume":
        this.latest.resume = this.latest.arrival = position
        if (number === 1) this.latest.force = position
        return
      case "ending":
        return void (this.ending = { exit: value, isInterrupted: number === 1 })
      case "result":
    }
  }

  private addTurn(key: string, turn: Turn | null): void {
    if (turn === null || this.keysWithTurns.has(key)) return
    if (turn.isMain && !isSleep(key)) this.freshPatches = []
    this.keysWithTurns.add(key)
    this.turns.push({ ...turn, key })
  }

  private pin(activity: string, added: Pins): void {
    const earlier = this.pins.get(activity)
    const kept = earlier?.generation === added.generation ? earlier.formats : []
    this.pins.set(activity, { ...added, formats: [...kept, ...added.formats] })
  }
}
