/**
 * The plain model of one feature: a map for each actor, which the replay changes one committed step after the other. The
 * values in a map never change, so each step keeps a shallow copy, and judges can look at any earlier moment.
 */
import type { Step } from "./Plan.js"

/** When `self.delete()` empties the map. A reminder that is set after that call stays, and a row does not. */
type Deletion = "at the call" | "at the end of the step" | "never"

export class Model<K, V> {
  /** The map of the step that is being replayed. Its actions read and change it. */
  draft = new Map<K, V>()
  private readonly results = new Map<Step, ReadonlyMap<K, V>>()

  constructor(private readonly deletion: Deletion) {}

  /** Returns the map after a committed step, or before the first one. */
  after(step: Step | undefined): ReadonlyMap<K, V> {
    return (step && this.results.get(step)) ?? new Map()
  }

  open(previous: Step | undefined): void {
    this.draft = new Map(this.after(previous))
  }

  onDeletion(): void {
    if (this.deletion === "at the call") this.draft.clear()
  }

  close(step: Step, previous: Step | undefined): void {
    if (step.plan.deletes && this.deletion === "at the end of the step") this.draft.clear()
    this.results.set(step, step.outcome === "success" ? this.draft : this.after(previous))
  }
}

/** A model, as the replay uses it. */
export type AnyModel = Pick<Model<unknown, unknown>, "close" | "onDeletion" | "open">
