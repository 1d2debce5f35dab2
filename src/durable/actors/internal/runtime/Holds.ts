/**
 * The work that has made a call which Synod refuses, and would refuse in each further attempt. Only other code can help, and
 * a process cannot tell whether the next one has that. So each process tries such work once.
 */
import * as Data from "effect/Data"
import type { Tasks } from "./Tasks.js"

/** The defect with which such a call ends. */
export class Misuse extends Data.TaggedError("Misuse")<{ readonly message: string }> {}

/** Beyond this number, all work of a kind is held with one entry. */
const maxPieces = 100_000
const maxProblems = 3

export class Holds {
  /** The causes, by the kind and the name of the work. */
  private readonly kinds = new Map<string, { readonly pieces: Map<string, string>; all?: string }>()
  private size = 0

  get isEmpty(): boolean {
    return this.size === 0
  }

  /** Returns what operators read. `kind` is a title, such as `the job Charge of Cart`. */
  add(kind: string, name: string, { message }: Misuse): string {
    const cause = `it is held until a release corrects it: ${message}`
    const held = this.kinds.getOrInsertComputed(kind, () => ({ pieces: new Map() }))
    if (this.size++ < maxPieces) held.pieces.set(name, cause)
    else held.all = cause
    return cause
  }

  causeOf(kind: string, name: string): string | undefined {
    const held = this.kinds.get(kind)
    return held?.pieces.get(name) ?? held?.all
  }

  get problems(): ReadonlyArray<string> {
    return [...this.kinds].slice(0, maxProblems).map(([kind, { all, pieces }]) =>
      `${kind} has been refused, and ${all ?? pieces.values().next().value}`
    )
  }
}

const ofNodes = new WeakMap<object, Holds>()

/** Returns undefined in a model check, where a refusal ends the search. */
export const holdsOf = ({ tasks }: { readonly tasks: Tasks }): Holds | undefined =>
  tasks.mode.outside(ofNodes)?.getOrInsertComputed(tasks, () => new Holds())
