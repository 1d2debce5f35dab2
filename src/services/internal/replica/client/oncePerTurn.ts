/**
 * Runs an action once at the end of a turn, however often it was requested, so that commands and reads of one turn are
 * sent together.
 */
export const oncePerTurn = (soon: (run: () => void) => void, action: () => void): () => void => {
  let isWaiting = false
  const run = (): void => {
    isWaiting = false
    action()
  }
  return () => {
    if (isWaiting) return
    isWaiting = true
    soon(run)
  }
}
