/**
 * Shortens a violating walk by delta debugging (Zeller and Hildebrandt, TSE 2002). It removes blocks of steps, large
 * ones first, as long as the same property still fails in the same way. It ends when no single step can be removed, or
 * when the maximum number of runs is reached.
 */

/** Maximum number of runs for one walk. */
const maxRuns = 2_000

/**
 * Shortens a list of steps. `run` executes as many of the steps as possible, and returns those that led to the failure,
 * or undefined if nothing failed. The first step is the initial state and always stays.
 */
export const shrunk = <A>(
  steps: ReadonlyArray<A>,
  run: (steps: ReadonlyArray<A>) => ReadonlyArray<A> | undefined
): ReadonlyArray<A> => {
  let best = steps
  let runs = 0
  for (let size = Math.max(1, (steps.length - 1) >> 1);; size = Math.max(1, size >> 1)) {
    let isShorter = false
    for (let end = best.length; end > 1 && runs < maxRuns; end -= size) {
      const start = Math.max(1, end - size)
      if (start >= best.length) continue
      runs++
      const failing = run([...best.slice(0, start), ...best.slice(end)])
      if (failing === undefined || failing.length >= best.length) continue
      best = failing
      isShorter = true
    }
    if (runs >= maxRuns || (size === 1 && !isShorter)) return best
  }
}
