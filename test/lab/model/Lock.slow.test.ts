/** The lock machine and its leases, to exhaustion. Their planted bugs are found by `test/lab/catalogue/mutants`. */
import { describe, expect, it } from "@effect/vitest"
import { check } from "synod/lab/checker/Checker"
import { lock } from "../../../src/lab/catalogue/checked/Lock.js"
import { lockFence } from "../../../src/lab/catalogue/checked/LockFence.js"
import { lockHandOver } from "../../../src/lab/catalogue/checked/LockHandOver.js"
import { lockLease } from "../../../src/lab/catalogue/checked/LockLease.js"
import { isSoak, sized } from "../../scale.js"

/** Checks that every claim holds in every state. */
const holds = ({ distinctStates, end, properties }: ReturnType<typeof check>) => {
  expect(properties.filter(({ verdict }) => verdict !== "holds")).toEqual([])
  expect(end).toBe("exhausted")
  expect(distinctStates).toBeGreaterThan(sized(100, 1_000))
}

describe("the lock machine with clients", () => {
  const spaces = [
    ["answers get lost", { clients: 2, rounds: sized(1, 2), losses: 1, crashes: 0 }],
    ["a node restarts", { clients: sized(2, 3), rounds: 1, losses: 0, crashes: 1 }]
  ] as const
  for (const [says, bounds] of spaces) {
    it(`keeps every claim if ${says}`, () => {
      holds(check(lock(bounds)))
    })
  }
})

describe("a hand-over before its release is in the log", () => {
  const spaces = [
    ["answers get lost", { clients: sized(2, 3), rounds: 1, losses: 1, crashes: 0 }],
    ["a node dies", { clients: sized(2, 3), rounds: 1, losses: 0, crashes: 1 }]
  ] as const
  for (const [says, bounds] of spaces) {
    it(`keeps every claim if ${says}`, () => {
      holds(check(lockHandOver(bounds)))
    })
  }

  it("keeps every claim if a client asks again at once", () => {
    const model = lockHandOver({ clients: 2, rounds: 2, losses: 0, crashes: 0 })
    if (isSoak) return holds(check(model))
    // no smaller bounds have a second round, and the whole search takes ten seconds
    const { end, properties } = check(model, { maxStates: 1_500 })
    expect([end, properties.filter(({ verdict }) => verdict === "violated")]).toEqual(["states", []])
  })
})

describe("a counter under a lock", () => {
  it("accepts no write that passes a later holder", () => {
    holds(check(lockFence(3)))
  })
})

describe("the lease of a session", () => {
  it("never lasts longer for its client than in the log", () => {
    holds(check(lockLease(2, 4)))
  })
})
