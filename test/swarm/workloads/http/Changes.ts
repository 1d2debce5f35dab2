/**
 * Judges the watches and the listings of one prefix against each other, and against the writes that have a revision.
 *
 * Each watch begins after a listing. Its revisions rise, and it lacks no change that anybody else has seen. A listing
 * shows what the changes up to its revision have left. A value is written at most once, and never after a refusal.
 */
import type { Change } from "../../../../src/cluster/contract/keys.js"
import type { Run } from "../../Workload.js"

type Content = ReadonlyMap<string, string>

export interface Listing {
  readonly revision: number
  readonly content: Content
}

export const textOf = (content: Content): string =>
  [...content].map(([key, value]) => `${key}=${value.trimEnd()}`).sort().join(" ")

export class Changes {
  /** The events of each revision that somebody has seen. */
  private readonly known = new Map<number, string>()
  private readonly listings: Array<Listing> = []
  /** For each watch: its listing, and its content after each change. */
  private readonly watches: Array<Array<Listing>> = []
  /** The revision that has written each value. */
  private readonly written = new Map<string, number>()
  private readonly refused: Array<string> = []

  constructor(private readonly run: Pick<Run, "violation">) {}

  onListing(listing: Listing): void {
    this.listings.push(listing)
  }

  onRefusal(value: string): void {
    this.refused.push(value)
  }

  onChange({ events, revision }: typeof Change.Type): void {
    const text = events.map((event) => `${event.key}=${event._tag === "Put" ? event.value.trimEnd() : ""}`).join(" ")
    const before = this.known.get(revision) ?? text
    if (before !== text) this.run.violation("revisions never repeat", `${revision} is "${before}" and "${text}"`)
    this.known.set(revision, text)
    for (const event of events) {
      if (event._tag === "Delete") continue
      const first = this.written.get(event.value) ?? revision
      if (first !== revision) this.run.violation("at most once", `"${text}" was written at ${first} and ${revision}`)
      this.written.set(event.value, revision)
    }
  }

  /** Begins a watch. Returns a function that takes its next change, and returns the content after it. */
  watch(start: Listing): (change: typeof Change.Type) => Content {
    const states = [start]
    this.watches.push(states)
    return (change) => {
      const { events, revision } = change
      const latest = states.at(-1)!
      if (revision <= latest.revision) {
        this.run.violation("watches repeat nothing", `${revision} after ${latest.revision}`)
      }
      this.onChange(change)
      const content = new Map(latest.content)
      for (const event of events) {
        void (event._tag === "Put" ? content.set(event.key, event.value) : content.delete(event.key))
      }
      states.push({ revision, content })
      return content
    }
  }

  judge(): void {
    const { violation } = this.run
    for (const value of this.refused) {
      if (this.written.has(value)) violation("a refused write has no effect", `${value.trimEnd()} was written`)
    }
    for (const states of this.watches) {
      const [first, last] = [states[0]!.revision, states.at(-1)!.revision]
      for (const [revision, text] of this.known) {
        if (revision <= first || revision > last || states.some((one) => one.revision === revision)) continue
        violation("watches have no gap", `a watch from ${first} to ${last} lacks ${revision}: ${text}`)
      }
      for (const { content, revision } of this.listings) {
        const state = revision <= last ? states.findLast((one) => one.revision <= revision) : undefined
        if (state === undefined || textOf(state.content) === textOf(content)) continue
        violation("listings agree with watches", `at ${revision}: "${textOf(content)}" and "${textOf(state.content)}"`)
      }
    }
  }
}
