/** What the command and the inspector say of an execution. It imports only types, so the page needs no Effect. */
import type { ExecutionSummary, RestartPreview, Span } from "./executions.js"

/** Returns the name of the queue, if this signal is the result of an item. */
export const queueOf = (signal: string): string | undefined => /^DurableQueue\/(.*)\/[^/]*$/s.exec(signal)?.[1]

/** Returns why an execution does not go on, or has failed. `quote` shows a name that the application has chosen. */
export const reasonOf = (
  { cause, isInterrupted, endedAt, status, waitsFor }: ExecutionSummary,
  quote: (name: string) => string
): string | null => {
  if (cause !== null) return cause
  if (status === "early") return "it has signals, and has not started"
  const waits = waitsFor.map(({ kind, name }) => {
    const queue = kind === "signal" ? queueOf(name) : undefined
    if (queue !== undefined) return `a worker of the queue ${quote(queue)}`
    return kind === "any" ? "any result or a resume" : `${kind} ${quote(name)}`
  })
  return [
    ...isInterrupted && endedAt === null ? ["it is being interrupted"] : [],
    ...waits.length > 0 ? [`waits for ${waits.join(", ")}`] : []
  ].join(", and ") || null
}

/** Returns the words that tell the kinds of failure apart. */
export const failureOf = ({ failureKind, needsAttention }: ExecutionSummary): string | undefined =>
  needsAttention === true ? "needs attention" : failureKind ?? undefined

/** Returns what a restart does with a step. */
export const actionOf = ({ action, kind }: RestartPreview["steps"][number]): string => {
  if (action === "keep") return "keeps its result"
  if (kind === "child") return "is asked for its result again, so restart a failed child first"
  if (kind === "item") return "is processed again"
  return action === "redo"
    ? "was undone, and takes effect again"
    : "runs again, but an actor ignores a call that it has already handled"
}

export const restartCaution =
  "An activity that runs again repeats its requests to other systems, with the same idempotency keys. " +
  "Only the activities that you name as undone call actors anew."

/** What `interrupt` and `resume` achieve for a blocked execution. It follows a name, or "The execution". */
export const ifBlocked = {
  interrupt: "is tried again with the interruption. If its cause still holds, it stays blocked, and runs no " +
    "compensation until that is removed.",
  resume: "is tried again. If its cause still holds, it stays blocked until that is removed."
}

/**
 * Places the lines of a page on one axis, as fractions from 0 to 1. The axis ends at the last time that the page has, and not
 * at the present: after a wait of a month, all else would be a point. A wait that has not ended reaches the edge.
 */
export const barsOf = (spans: ReadonlyArray<Span>): (span: Span) => { readonly from: number; readonly to: number } => {
  const times = spans.flatMap(({ endedAt, startedAt }) => [startedAt ?? [], endedAt ?? []].flat())
  const first = Math.min(...times)
  const room = spans.some(({ outcome }) => outcome === "open" || outcome === "continued") ? 0.85 : 1
  const length = Math.max(1, Math.max(...times) - first) / room
  return ({ endedAt, outcome, startedAt }) => {
    const from = startedAt === null ? 0 : (startedAt - first) / length
    return {
      from,
      to: endedAt !== null ? Math.max(from, (endedAt - first) / length) : outcome === "detached" ? from : 1
    }
  }
}
