/**
 * Remembers the refs of recent ids. Building the path and finding the weakly held ref costs three times as much as a local
 * tell (`benchmarks/virtual.mjs`), and most programs call `VirtualActor.ref` for each message.
 */
import * as Exit from "effect/Exit"
import type { Node } from "./types.js"

/** An entry weighs the characters of its id, and this much more. So about 30,000 short ids fit, or 1,000 of the longest. */
const entryWeight = 128
const maxWeight = 2 ** 22

export const withRecentRefs = (refOf: Node["refOf"]): Node["refOf"] => {
  const byType = new Map<string, Map<string, ReturnType<Node["refOf"]>>>()
  let weight = 0

  return (type, id) => {
    const known = byType.get(type)?.get(id)
    if (known !== undefined) return known

    const found = refOf(type, id)
    if (!Exit.isExit(found) || Exit.isFailure(found)) return found
    if (weight >= maxWeight) {
      byType.clear()
      weight = 0
    }
    weight += entryWeight + id.length
    byType.getOrInsertComputed(type, () => new Map()).set(id, found)
    return found
  }
}
