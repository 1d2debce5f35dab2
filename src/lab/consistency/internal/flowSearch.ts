/**
 * Searches for one order of all units, if each read has one source. The state of a key is the unit that wrote it last.
 *
 * A key must not be overwritten while a unit still has to read its current version. This rule and the saturated order
 * are all that must be checked. They leave few dead ends, because most are noticed before the search enters them.
 */
import { type Dataflow, INITIAL, type Spending } from "./dataflow.js"
import { type Guard, interleave, type Unit } from "./interleaving.js"
import type { Precedence } from "./precedence.js"
import type { Meter } from "./transitions.js"

export const interleaveFlow = (
  flow: Dataflow,
  order: Precedence,
  spending: Spending,
  meter: Meter
): ReadonlyArray<number> | undefined => {
  const versions = new Versions(flow)
  const units = flow.units.map((_, unit): Unit => ({
    steps: [],
    isPure: flow.writes[unit]!.length === 0,
    isOptional: false
  }))
  return interleave(
    {
      units,
      sessions: flow.sessions,
      objects: [],
      before: (unit, session) => order.before(unit, session),
      guard: versions
    },
    spending,
    meter
  )
}

/** Versions of keys, by number. The versions 0 to keys - 1 are the initial ones. */
class Versions implements Guard {
  private readonly reads: ReadonlyArray<ReadonlyArray<{ readonly key: number; readonly version: number }>>
  private readonly writes: ReadonlyArray<ReadonlyArray<{ readonly key: number; readonly version: number }>>
  private readonly readersLeft: Int32Array
  private readonly current: Int32Array
  private readonly replaced: Array<number> = []

  constructor(flow: Dataflow) {
    const keys = flow.keys.length
    let next = keys
    const versionOf = new Map<number, number>()
    const address = (unit: number, key: number) => unit * keys + key
    this.writes = flow.writes.map((written, unit) =>
      written.map((key) => {
        versionOf.set(address(unit, key), next)
        return { key, version: next++ }
      })
    )
    this.reads = flow.reads.map((reads) => {
      const distinct = new Map(
        reads.map(({ key, source }) => [key, source === INITIAL ? key : versionOf.get(address(source, key))!])
      )
      return [...distinct].map(([key, version]) => ({ key, version }))
    })
    this.readersLeft = new Int32Array(next)
    for (const reads of this.reads) for (const { version } of reads) this.readersLeft[version]!++
    this.current = Int32Array.from({ length: keys }, (_, key) => key)
  }

  /**
   * Reads need no check: the order places a read after its source, and the source cannot be overwritten before the
   * read.
   */
  allows(unit: number): boolean {
    for (const { key } of this.writes[unit]!) {
      const present = this.current[key]!
      const own = this.reads[unit]!.some((read) => read.version === present) ? 1 : 0
      if (this.readersLeft[present]! > own) return false
    }
    return true
  }

  placed(unit: number): void {
    for (const { version } of this.reads[unit]!) this.readersLeft[version]!--
    for (const { key, version } of this.writes[unit]!) {
      this.replaced.push(this.current[key]!)
      this.current[key] = version
    }
  }

  takenBack(unit: number): void {
    for (const { key } of this.writes[unit]!.toReversed()) this.current[key] = this.replaced.pop()!
    for (const { version } of this.reads[unit]!) this.readersLeft[version]!++
  }

  /**
   * The part of the state that decides the future, in addition to the positions: the current versions that units still
   * have to read. The next access to any other key is a write.
   */
  configuration(): string {
    let text = ""
    for (let key = 0; key < this.current.length; key++) {
      const version = this.current[key]!
      if (this.readersLeft[version]! > 0) text += `${version},`
    }
    return text
  }
}
