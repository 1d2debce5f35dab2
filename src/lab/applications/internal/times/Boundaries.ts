/** Finds the times at which one piece of code begins to do something else, by bisection between a sample of times. */

/** What the code does, as a text in parts. Those with odd indices are numbers. */
export type Shape = ReadonlyArray<string>

/** More boundaries than this come from a formula or a calendar. */
const maxBoundaries = 8

const labelOf = (shape: Shape, at: number): string => shape[at - 1]!.slice(-16)

export class Boundaries {
  /** True if the code has had too many boundaries to list them. */
  isPeriodic = false
  /** The texts before the numbers that change all the time, such as interest. They mark no boundary. */
  private readonly formulas = new Set<string>()

  /** Returns the parts that differ, except for the timestamps and ages that have only followed the clock. */
  private differences(one: Shape, other: Shape, millis: number): ReadonlyArray<number> {
    if (one.length !== other.length) return [0]
    const follows = (at: number) =>
      Math.abs(Number(other[at]) - Number(one[at])) === millis || this.formulas.has(labelOf(one, at))
    return [...one.keys()].filter((at) => one[at] !== other[at] && (at % 2 === 0 || !follows(at)))
  }

  /** Returns the first millisecond of each later behaviour. `shapeAt` is called more than once for a time. */
  find(from: number, sample: Iterable<number>, shapeAt: (time: number) => Shape): ReadonlyArray<number> {
    const found: Array<number> = []
    const labels: Array<string> = []
    let [left, same] = [from, from]
    const changesAt = (time: number) => this.differences(shapeAt(left), shapeAt(time), time - left)
    for (const time of this.isPeriodic ? [] : [...sample].sort((a, b) => a - b)) {
      while (time > same && changesAt(time).length > 0) {
        let other = time
        while (other - same > 1) {
          const middle = same + Math.ceil((other - same) / 2)
          if (changesAt(middle).length === 0) same = middle
          else other = middle
        }
        for (const at of changesAt(other)) if (at % 2 === 1) labels.push(labelOf(shapeAt(left), at))
        if (found.push(left = same = other) <= maxBoundaries) continue
        const frequent = labels.filter((label) => labels.filter((one) => one === label).length > 2)
        for (const label of frequent) this.formulas.add(label)
        this.isPeriodic = frequent.length === 0
        return this.find(from, sample, shapeAt)
      }
      same = Math.max(same, time)
    }
    return found
  }
}
