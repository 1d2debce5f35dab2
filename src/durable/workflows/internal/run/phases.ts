/** The phases of a run, and the ways in which it ends. `docs/internals/workflows.md` has the diagram. */
import type * as Cause from "effect/Cause"
import { defectsOf } from "../../../../fibers/Causes.js"
import type { BlockReason, endings } from "../execution/data.js"

export interface Outcome {
  readonly status: (typeof endings)[number]
  readonly exit: string
}

export type Phase =
  /** The body runs. It replays its history first. */
  | { readonly _tag: "Running" }
  /** A failure or an interruption is being stored, so that no later run decides otherwise. */
  | { readonly _tag: "Closing" }
  /** The compensations and finalizers run. */
  | { readonly _tag: "Ending" }
  /** They have ended, and the outcome is being stored. */
  | { readonly _tag: "Ended"; readonly outcome: Outcome }
  /** The fibers are being stopped. No compensation runs, nothing is recorded, and no further call leaves. */
  | { readonly _tag: "Abandoned" }
  /** The driver has ended. A fiber that outlives the run is a caller like any other. */
  | { readonly _tag: "Over" }

/** The phases that may follow each one. */
export const successors: Record<Phase["_tag"], ReadonlyArray<Phase["_tag"]>> = {
  Running: ["Closing", "Abandoned"],
  Closing: ["Ending", "Abandoned"],
  Ending: ["Ended", "Abandoned"],
  Ended: ["Abandoned"],
  Abandoned: ["Over"],
  Over: []
}

/** What the history says about a body that is `Running`. With `failed`, an earlier run has stored its failure. In other phases it is `open`. */
export type Course = "open" | "interrupted" | "failed"

/** A reason to end the run without a result. Running activities finish first, so that they need not run again. */
export type Stop =
  /** With `isInterruptible` it hides no step that needs a compensation, so an interruption goes before it. */
  | {
    readonly _tag: "Block"
    readonly cause: string
    readonly reason?: BlockReason | undefined
    readonly isInterruptible?: boolean
  }
  /** `failure` is an exit, or empty after `Workflow.suspend`. Another branch may still win the outermost `race` around it. */
  | {
    readonly _tag: "Suspend"
    readonly failure: string
    readonly isDefect?: boolean
    readonly race?: string | undefined
  }
  | { readonly _tag: "Crash"; readonly cause: Cause.Cause<unknown> }
  | { readonly _tag: "Again" }

/** A defect that blocks its execution. A held one would only repeat the effects of its activity, and die again. */
export class BlockingDefect extends Error {}

export const blockFor = (cause: Cause.Cause<unknown>): Stop | undefined => {
  const defect = [...defectsOf(cause)].find((one) => one instanceof BlockingDefect)
  return defect && { _tag: "Block", cause: defect.message }
}

/** The body still works where it waits. The next run begins at once, and does not leave the memory at that place. */
export interface Stay {
  readonly _tag: "Stay"
}

/** How a run has ended. With `Done` its job ends too. `attempt.ts` says what follows each of the others. */
export type Verdict =
  | { readonly _tag: "Done" | "Fenced" | "Moved" }
  | Stay
  | Exclude<Stop, { readonly _tag: "Suspend" }>

/** A broken invariant is a defect. It fails the job, whose next attempt replays the history. */
export const invariant = (holds: boolean, text: string): void => {
  if (!holds) throw new Error(`a run of a workflow has broken an invariant: ${text}`)
}
