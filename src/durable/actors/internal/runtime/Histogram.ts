/** Counts durations. It runs for each step, where a metric of Effect would cost too much. */
import type * as data from "../../../../cluster/contract/actors/data.js"

const boundsMillis = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 20_000, 60_000]

export class Histogram {
  private readonly counts = new Float64Array(boundsMillis.length + 1)
  private millis = 0

  add(millis: number): void {
    let i = 0
    while (i < boundsMillis.length && millis > boundsMillis[i]!) i++
    this.counts[i]!++
    this.millis += millis
  }

  snapshot(): data.Histogram {
    return { bounds: boundsMillis.map((bound) => bound / 1_000), counts: [...this.counts], sum: this.millis / 1_000 }
  }
}
