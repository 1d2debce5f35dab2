/** Returns the delay before the next attempt of a stored message: 50 ms after its first failure, and at most a minute. */
export const backoffAfter = (failures: number): number => Math.min(60_000, 25 * 2 ** failures)
