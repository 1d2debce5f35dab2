/** Shortens a failing run by delta debugging (Zeller and Hildebrandt, TSE 2002). */

/** Maximum number of attempts for one run. */
const maxAttempts = 3_000

/**
 * Removes blocks of events, large ones first, as long as the run fails in the same way. `attempt` takes as many of the
 * events as are possible, and returns the run if it has failed.
 */
export const shrink = <E, Run extends { readonly script: ReadonlyArray<E> }>(
  first: Run,
  attempt: (script: ReadonlyArray<E>) => Run | undefined
): Run => {
  let best = first
  let attempts = 0
  for (let size = Math.max(1, best.script.length >> 1); attempts < maxAttempts; size = Math.max(1, size >> 1)) {
    const { length } = best.script
    for (let end = length; end > 0 && attempts < maxAttempts; end = Math.min(end - size, best.script.length)) {
      attempts++
      const failing = attempt(best.script.toSpliced(Math.max(0, end - size), Math.min(size, end)))
      if (failing !== undefined && failing.script.length < best.script.length) best = failing
    }
    if (size === 1 && best.script.length === length) break
  }
  return best
}
