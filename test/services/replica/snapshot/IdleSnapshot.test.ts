import { expect, it } from "@effect/vitest"
import { IdleSnapshot, type Progress } from "synod/services/internal/replica/snapshot/IdleSnapshot"

/** Returns the seconds in which a snapshot is due, for the progress in each second. */
const dueAt = (seconds: ReadonlyArray<Progress>): ReadonlyArray<number> => {
  const idle = new IdleSnapshot({ logBytes: 100, stepBytes: 10 })
  return seconds.flatMap((progress, second) => idle.isDue(progress, 0, 1_000 * second) ? [second] : [])
}

it("no snapshot is due early under load, and a trickle of commands is no load", () => {
  expect(dueAt([200, 300, 400, 405].map((appliedBytes) => ({ appliedBytes })))).toEqual([3])
})

it("an idle node replaces an image that the load has begun, and lets its own end", () => {
  const bursts = [200, 200, 0, 200, 200].map((appliedBytes) => ({ appliedBytes, due: {} }))
  expect(dueAt([...bursts, { appliedBytes: 200 }])).toEqual([1, 5])
})
