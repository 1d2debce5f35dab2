/** What the command and the inspector say of repairs. It imports only types, so the page needs no Effect. */
import type { CompensationRun } from "./executions.js"

/** Returns a clause such as `the compensation of debit has succeeded (refund succeeded)`. */
export const compensationText = (
  { after, isInconclusive, kind, outcome, steps }: CompensationRun,
  quote: (name: string) => string
): string => {
  const subject = after === null
    ? `a ${kind} before the first step`
    : `${kind === "compensation" ? "the compensation of" : "a finalizer after"} ${quote(after)}`
  const own = steps.slice(0, 10).map((step) => `${quote(step.name)} ${step.outcome}`).join(", ")
  const doubt = isInconclusive === true && after !== null
    ? ` without calling an actor, so the history does not show that ${quote(after)} was undone`
    : ""
  return `${subject} has ${outcome}${own && ` (${own})`}${doubt}`
}

/** The past participle of each repair. */
export const participles = {
  restart: "restarted",
  retry: "retried",
  dismiss: "dismissed",
  resume: "resumed",
  interrupt: "interrupted",
  terminate: "terminated",
  signal: "signalled",
  discard: "discarded",
  hurry: "hurried",
  cancel: "cancelled"
} as const
