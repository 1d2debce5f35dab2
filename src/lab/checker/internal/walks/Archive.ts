/**
 * The places at which runs have met rare situations. Most runs go on from one of them, so that the steps towards a deep
 * bug add up, instead of having to coincide in one run.
 *
 * Source: Go-Explore (Ecoffet and others, 2021), and the corpus of a coverage-guided fuzzer.
 */
import type { Choice } from "../../../../core/Choice.js"
import { pick } from "./Walk.js"

interface Entry<A> {
  place: A
  /** The number of events that lead there. */
  length: number
  /** The number of runs that have met the situation, or have begun there. */
  visits: number
  lastRun: number
}

/** With more situations, the archive begins anew. That bounds its memory. */
const maxEntries = 30_000

/** The rarest of this many entries is chosen. */
const candidates = 20

export class Archive<A> {
  private readonly bySituation = new Map<number, Entry<A>>()
  /** By the magnitude of their first `length`. Deep situations are the most numerous, and would get all the time. */
  private readonly byDepth = new Map<number, Array<Entry<A>>>()
  private run = 0

  /** Returns where the next run begins, or undefined for an initial state, as in one of `period` runs. */
  begin(choice: Choice, period: number): A | undefined {
    this.run++
    if (this.bySituation.size >= maxEntries) {
      this.byDepth.clear()
      this.bySituation.clear()
    }
    const entries = pick(choice, [...this.byDepth.values()])
    if (entries === undefined || choice.below(period, "walk") === 0) return undefined
    const rarest = Array.from({ length: candidates }, () => pick(choice, entries)!)
      .reduce((best, entry) => entry.visits < best.visits ? entry : best)
    rarest.visits++
    return rarest.place
  }

  /** Notes the number of events that have led to a situation. */
  note(situation: number, length: number, save: () => A): void {
    const known = this.bySituation.get(situation)
    if (known === undefined) {
      const entry = { place: save(), length, visits: 1, lastRun: this.run }
      this.bySituation.set(situation, entry)
      this.byDepth.getOrInsert(Math.clz32(Math.min(Math.max(length, 8), 128)), []).push(entry)
      return
    }
    if (length < known.length) Object.assign(known, { place: save(), length })
    if (known.lastRun !== this.run) known.visits++
    known.lastRun = this.run
  }
}

const mix = (hash: number, value: number): number => Math.imul(hash ^ hash >>> 15, 0x2c1b3c6d) + value | 0

/** Returns a hash of the outline of a value: its numbers, flags and words, and the lengths of its lists. */
const outlineOf = (value: unknown, depth: number): number => {
  if (typeof value === "number" || typeof value === "boolean") return Number(value) | 0
  if (typeof value === "string") return value.length * 65_536 + value.charCodeAt(0) | 0
  if (typeof value !== "object" || value === null) return -1
  if (Array.isArray(value)) return value.length
  if (depth === 0) return 0
  let hash = 0
  for (const field of Object.values(value)) hash = mix(hash, outlineOf(field, depth - 1))
  return hash
}

/** Returns the situations that a step has brought about: the outline of each changed part, beside that of each other part. */
export const situationsOf = (
  before: ReadonlyArray<unknown> | undefined,
  parts: ReadonlyArray<unknown>
): Array<number> => {
  const changed = [...parts.keys()].filter((at) => before?.[at] !== parts[at])
  if (changed.length === 0) return []
  const outlines = parts.map((part, at) => mix(at, outlineOf(part, 1)))
  return changed.flatMap((at) =>
    outlines.map((other, to) => to < at ? mix(mix(1, other), outlines[at]!) : mix(mix(1, outlines[at]!), other))
  )
}
