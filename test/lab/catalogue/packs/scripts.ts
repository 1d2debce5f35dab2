/** Checks the properties of a pack for runs that are written as lists of states. */
import { check } from "synod/lab/checker/Checker"
import * as ActionModel from "synod/lab/model/ActionModel"
import type { Claims } from "synod/lab/model/Pack"

/** A place in a script. */
export type At = { readonly at: number }

/**
 * Returns the verdict of each property for a run through these states. The run returns to the state `loop`, or stays in
 * its last state. A violation has the number of steps in its trace. A witness that is not reached has no trace.
 */
export const judged = <S>(
  states: ReadonlyArray<S>,
  claims: (now: (at: At) => S) => Claims<At>,
  loop?: number
): { readonly [statement: string]: string } => {
  const last = states.length - 1
  const { properties } = check(ActionModel.make<At>({
    name: "script",
    strict: false, // a script may have one state
    initial: [{ at: 0 }],
    actions: [{
      name: "step",
      reads: ["at"],
      step: ({ at }) => at < last ? [{ at: at + 1 }] : loop === undefined ? [] : [{ at: loop }]
    }],
    properties: claims(({ at }) => states[at]!)
  }))
  const told: { [statement: string]: string } = {}
  for (const { name, trace, verdict } of properties) {
    const text = verdict === "violated" && trace !== undefined ? `violated in ${trace.length - 1}` : verdict
    if ((told[name] ?? "unknown") === "unknown" || (told[name] === "holds" && verdict === "violated")) told[name] = text
  }
  return told
}

/** The statements that are violated. A script need not test all others. */
export const broken = (told: { readonly [statement: string]: string }): { readonly [statement: string]: string } =>
  Object.fromEntries(Object.entries(told).filter(([, verdict]) => verdict.startsWith("violated")))
