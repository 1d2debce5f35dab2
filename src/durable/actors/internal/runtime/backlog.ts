/** How each kind of background work says what waits for a slot or a worker. `operations/Backlogs.ts` does the rest. */

export type WorkKind = "job" | "task" | "workflow" | "queue"

/** Some of the waiting work of one class. */
export interface Waiting {
  readonly kind: WorkKind
  /** The name of its class of jobs, its task, its workflow or its queue. */
  readonly name: string
  readonly count: number
  /** The monotonic time since which the oldest has waited. */
  readonly since: number
  /** Set if `since` goes back only to the opening of this partition. The age is then kept for its next owner. */
  readonly partition?: number
  /** True if the program or an operator has asked for this wait. It is then counted, but never logged. */
  readonly isIntended: boolean
}

export interface BacklogSource {
  /** Each tick reads it, so it must not visit the work itself. */
  readonly hasBacklog: boolean
  /** It is called every few seconds while there is a backlog, and must only read memory. */
  backlog(): Iterable<Waiting>
}
