/** Finds the branches that the lists of `clock` and `random` miss: a probe takes them, and no run of the search does. */
import type { Application } from "../Application.js"
import { placeOf } from "./perform.js"
import { shapeOf } from "./probes.js"
import type { Input, Run } from "./Task.js"

/** More outcomes than this are the values of a formula, which no list can cover. */
const maxBranches = 6

export const codeOfDate = (time: number): string => `new Date("${new Date(time).toISOString()}")`

export class Cases {
  private readonly seen = new Set<string>()
  private readonly probed = new Map<string, { readonly text: string; readonly value: string }>()

  constructor(private readonly application: Application) {}

  /** Returns what a run does: without its timestamps, and without any number. */
  private outcomesOf(input: Input, run: Run): readonly [string, string] {
    const parts = shapeOf(this.application, input, run)
    const below = (limit: number) =>
      `${placeOf(input)} ${limit} ${parts.filter((part, i) => i % 2 === 0 || Math.abs(Number(part)) < limit).join()}`
    return [below(1e9), below(0)]
  }

  see(input: Input, run: Run): void {
    for (const outcome of this.outcomesOf(input, run)) this.seen.add(outcome)
  }

  /** Each probe has the member of the option that would lead to it. */
  expect(input: Input, option: "clock" | "random", probes: ReadonlyArray<readonly [value: string, Run]>): void {
    const text = `${placeOf(input)} has a case that \`${option}\` does not reach`
    const all = probes.filter(([, run]) => !run.isUnexplored)
      .map(([value, run]) => ({ value, outcomes: this.outcomesOf(input, run) }))
    const branches = [0, 1].map((at) => new Map(all.toReversed().map(({ outcomes, value }) => [outcomes[at]!, value])))
      .find(({ size }) => size <= maxBranches && size < all.length)
    for (const [outcome, value] of branches ?? []) {
      if (!this.probed.has(outcome)) this.probed.set(outcome, { text, value })
    }
  }

  /** It has a meaning only after a complete search. */
  get missed(): ReadonlyArray<string> {
    const values = new Map<string, Set<string>>()
    for (const [outcome, { text, value }] of this.probed) {
      if (!this.seen.has(outcome)) values.set(text, (values.get(text) ?? new Set<string>()).add(value))
    }
    return Array.from(
      values,
      ([text, all]) => `${text}. Add \`${[...all].slice(0, maxBranches).join(", ")}\` to its list`
    )
  }
}
