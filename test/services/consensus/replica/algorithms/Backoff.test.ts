/** Which delays extend the election timeout. `SlowLinks.slow.test.ts` has the stories of whole clusters. */
import { Backoff } from "synod/services/consensus/internal/replica/timeouts/Backoff"
import { expect, it } from "vitest"

/** The multiple of a timeout of 300 ms after one large message was 2 seconds late, and an election came later. */
const factorAfter = (millisUntilElection: number, isHarmless = false) => {
  let now = 0
  const backoff = new Backoff(300, { now: () => now, warn: () => {}, siblings: new Set() })
  backoff.delayed(200_000, 2_000, isHarmless)
  backoff.update(now, 1, 200_000)
  backoff.update(now = millisUntilElection, 2, 0)
  return backoff.sharedFactor
}

it("an election soon after a delay doubles the timeout", () => expect(factorAfter(1_000)).toBe(2))

it("an election long after a delay has another cause, and keeps the timeout", () => expect(factorAfter(5_000)).toBe(1))

it("a delay that its leader has survived keeps the timeout", () => expect(factorAfter(1_000, true)).toBe(1))
