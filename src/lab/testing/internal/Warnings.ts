/** Prints why the runs of one search may have tested less than it seems. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"

/** The maximum number of warnings of one kind, which is the text before a colon or a quote. */
const maxOfKind = 3
const maxPromises = 1_000

/** How long a search waits at its end for the promises that its runs have given up, in real milliseconds. */
const grace = 250

export const warn = (text: string): void => void process.stderr.write(`warning: ${text}\n`)

export class Warnings {
  private readonly printed = new Map<string, Set<string>>()
  private readonly goals = new Map<string, boolean>()
  private promises = 0

  /** Prints a text once, with the first seed that has it. */
  add(seed: number, text: string): void {
    const kind = text.split(/[:"]/, 1)[0]!
    const known = this.printed.get(kind) ?? new Set()
    if (known.has(text) || known.size >= maxOfKind) return
    this.printed.set(kind, known.add(text))
    warn(`seed ${seed}: ${text}`)
  }

  /** The text is printed at the end, unless some run has reached the goal. */
  unless(isReached: boolean, text: string): void {
    this.goals.set(text, isReached || this.goals.get(text) === true)
  }

  /** Watches a promise that a run has waited for in vain. If it settles now, it depended on the real event loop. */
  follow(seed: number, promise: Promise<unknown>): void {
    if (this.promises >= maxPromises) return
    this.promises++
    const onSettled = () => {
      this.promises--
      this.add(
        seed,
        "the program left the simulation: a promise that it waited for, such as that of `import()`, " +
          "could settle only after the run. Wait for it before the run"
      )
    }
    promise.then(onSettled, onSettled)
  }

  readonly conclude: Effect.Effect<void> = Microtask.callback((resume) => {
    for (const [text, isReached] of this.goals) if (!isReached) warn(text)
    if (this.promises === 0) resume(Effect.void)
    else setTimeout(() => resume(Effect.void), grace)
  })
}
