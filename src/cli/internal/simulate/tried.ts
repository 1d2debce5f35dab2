/** Words for the line that tells what a search has tried. */

/** Returns the kinds of faults that happened, each with its count, and then those that never did. */
export const describeFaults = (counts: { readonly [kind: string]: number }): string => {
  const kinds = Object.keys(counts)
  const happened = kinds.filter((kind) => counts[kind]! > 0).map((kind) => `${kind} ${counts[kind]}`)
  const missing = kinds.filter((kind) => counts[kind] === 0)
  const seen = happened.length === 0 ? "no faults" : happened.join(", ")
  return missing.length === 0 ? seen : `${seen}; never happened: ${missing.join(", ")}`
}

export const plural = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`
