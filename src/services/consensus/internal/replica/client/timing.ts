/** When a client sends: at the end of a turn, and again after a refusal or without an answer. */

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

/** The delay after a refused attempt, in milliseconds. A new leader ends it. */
export const backoff = (attempt: number): number => Math.min(200, 10 * 2 ** Math.min(attempt, 5))

/**
 * The maximum time of an attempt without an answer. It follows the measured response time, like TCP's retransmission
 * timer (RFC 6298). So a lost message costs little, and a slow cluster does not get the request twice. Each further
 * attempt without a reply waits twice as long. A refusal is a reply: after the many refusals of an election, a lost
 * message costs no more than before.
 *
 * The response time is measured from the first attempt. It is not known which attempt an answer belongs to, and an
 * estimate that is too long does less harm than one that is too short.
 *
 * @internal
 */
export class Patience {
  private mean: number | undefined
  private deviation = 0

  /** `longest` is the maximum for a first attempt, in milliseconds. */
  constructor(private readonly longest: number) {}

  answered(millis: number): void {
    const sample = Math.min(millis, this.longest)
    if (this.mean === undefined) {
      this.mean = sample
      this.deviation = sample / 2
      return
    }
    this.deviation += (Math.abs(sample - this.mean) - this.deviation) / 4
    this.mean += (sample - this.mean) / 8
  }

  of(attempt: number): number {
    const { deviation, longest, mean = longest / 4 } = this
    const first = Math.min(longest, Math.max(longest / 8, mean + 4 * deviation))
    return Math.min(8 * longest, first * 2 ** (attempt - 1))
  }
}
