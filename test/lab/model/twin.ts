/**
 * Two independent breadth-first searches, whose results must be equal. One visits plain systems with
 * `lab/model/Transitions`, and the other the interned states of the checker.
 */
import { expect } from "@effect/vitest"
import { encode } from "synod/core/Canonical"
import type { Vocabulary } from "synod/core/Protocol"
import { Entry } from "synod/lab/checker/internal/search/Frontier"
import type { Sink, Space } from "synod/lab/checker/internal/space/Space"
import { SystemSpace } from "synod/lab/checker/internal/space/SystemSpace"
import type { System, SystemModel } from "synod/lab/model/SystemModel"
import * as Transitions from "synod/lab/model/Transitions"

export interface Counts {
  readonly distinct: number
  readonly generated: number
  readonly depth: number
}

/** Searches plain systems, which are compared by their encodings. Calls `visit` once for each system. */
export const explorePlain = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  visit: (system: System<P, H>) => void = () => {}
): Counts => {
  const seen = new Set<string>()
  let generated = 0
  let depth = 0
  const offer = (system: System<P, H>, into: Array<System<P, H>>) => {
    if (!Transitions.isInside(model, system)) return
    generated++
    const key = encode(system)
    if (seen.has(key)) return
    seen.add(key)
    visit(system)
    into.push(system)
  }
  let frontier: Array<System<P, H>> = []
  for (const system of Transitions.initial(model)) offer(system, frontier)
  while (frontier.length > 0) {
    depth++
    const next: Array<System<P, H>> = []
    for (const system of frontier) for (const { after } of Transitions.successors(model, system)) offer(after, next)
    frontier = next
  }
  return { distinct: seen.size, generated, depth }
}

class Layer implements Sink {
  readonly vector = new Int32Array(256)
  readonly seen = new Set<string>()
  next: Array<Entry> = []
  generated = 0
  private entry = new Entry()

  edge(low: number, high: number): boolean {
    this.generated++
    const key = `${low}/${high}`
    if (this.seen.has(key)) return false
    this.seen.add(key)
    this.entry = new Entry()
    this.entry.low = low
    this.entry.high = high
    return true
  }

  commit(length: number): void {
    this.entry.vector = this.vector.slice(0, length)
    this.entry.length = length
    this.next.push(this.entry)
  }
}

/**
 * Searches the states of the checker, which are compared by their fingerprints. Returns `undefined` if there are more
 * states than `limit`.
 */
const exploreSpace = (
  space: Space,
  limit: number,
  visit: (entry: Entry) => void = () => {}
): Counts | undefined => {
  const sink = new Layer()
  let depth = 0
  space.begin(sink)
  while (sink.next.length > 0) {
    depth++
    const layer = sink.next
    sink.next = []
    for (const entry of layer) {
      if (sink.seen.size > limit) return undefined
      visit(entry)
      space.expand(entry, sink)
    }
  }
  return { distinct: sink.seen.size, generated: sink.generated, depth }
}

/**
 * Returns the counts of a model's interned states, and the states as users see them. The messages of an unordered
 * network are sorted. Without counts, there were more states than `limit`.
 */
export const exploreInterned = <P extends Vocabulary, H>(model: SystemModel<P, H>, limit = 20_000) => {
  const space = new SystemSpace(model)
  const states = new Set<string>()
  const counts = exploreSpace(space, limit, ({ length, vector }) => {
    states.add(keyOf(model, space.decode(vector, length)))
  })
  return { counts, states }
}

/** Returns the encoding of a system. The messages of an unordered network are sorted. */
export const keyOf = <P extends Vocabulary, H>({ network }: SystemModel<P, H>, system: System<P, H>): string =>
  encode(
    network.kind === "ordered"
      ? system
      : { ...system, network: system.network.map((envelope) => encode(envelope)).toSorted() }
  )

/** Requires that both searches find the same states. Returns 0 states if there are more than `limit`. */
export const agree = <P extends Vocabulary, H>(model: SystemModel<P, H>, limit = 20_000): Counts => {
  const { counts, states } = exploreInterned(model, limit)
  if (counts === undefined) return { distinct: 0, generated: 0, depth: 0 }
  expect(states.size).toBe(counts.distinct) // no two states shared a fingerprint
  const plain = new Set<string>()
  expect(explorePlain(model, (system) => plain.add(keyOf(model, system)))).toEqual(counts)
  expect(plain).toEqual(states)
  return counts
}
