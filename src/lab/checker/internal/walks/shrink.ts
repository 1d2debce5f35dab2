/** Shortens a failing run by delta debugging (Zeller and Hildebrandt, TSE 2002). */

/** Maximum number of attempts for one run. */
const maxAttempts = 6_000

/** Two events are removed together only from a run that is at most this long. */
const mostPaired = 60

export interface Clients<E> {
  /** Returns the client whose request this event is. */
  readonly of: (event: E) => number | undefined
  /** Returns the same request of another client. */
  readonly give: (event: E, client: number) => E
}

/**
 * Removes events and clients as long as the run fails in the same way. `attempt` takes as many of the events as are possible,
 * and returns the run if it has failed.
 */
export const shrink = <E, Run extends { readonly script: ReadonlyArray<E> }>(
  first: Run,
  attempt: (script: ReadonlyArray<E>) => Run | undefined,
  clients: Clients<E> | undefined
): Run => {
  let best = first
  let attempts = 0
  const sumOfClients = ({ script }: Run) => script.reduce((sum, event) => sum + (clients?.of(event) ?? 0), 0)
  const tryScript = (script: ReadonlyArray<E>): void => {
    const failing = attempts++ < maxAttempts ? attempt(script) : undefined
    if (failing === undefined) return
    if ((failing.script.length - best.script.length || sumOfClients(failing) - sumOfClients(best)) < 0) best = failing
  }

  const removeBlocks = (): void => {
    for (let size = Math.max(1, best.script.length >> 1); size > 0; size >>= 1) {
      for (let end = best.script.length; end > 0; end = Math.min(end - size, best.script.length)) {
        tryScript(best.script.toSpliced(Math.max(0, end - size), Math.min(size, end)))
      }
    }
  }
  /** The first clients of a workload also write the smallest values. */
  const lowerClients = ({ give, of }: Clients<E>): void => {
    for (let at = 0; at < best.script.length; at++) {
      for (let client = 0; at < best.script.length && client < (of(best.script[at]!) ?? 0); client++) {
        tryScript(best.script.with(at, give(best.script[at]!, client)))
      }
    }
  }
  /** A step may be needed only because of another one, as a timer that repeats what a loss has undone. */
  const removePairs = (): void => {
    for (let one = 0; one < best.script.length && best.script.length <= mostPaired; one++) {
      for (let other = one + 1; other < best.script.length; other++) {
        tryScript(best.script.filter((_, at) => at !== one && at !== other))
      }
    }
  }

  for (let before; best !== before;) {
    before = best
    removeBlocks()
    if (clients !== undefined) lowerClients(clients)
    if (best === before) removePairs()
  }
  return best
}
