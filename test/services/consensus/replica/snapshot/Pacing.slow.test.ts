/** The limits of what a member that copies the state can cost its cluster. */
import * as NodeId from "synod/core/NodeId"
import { Pacing } from "synod/services/consensus/internal/replica/snapshot/Pacing"
import { describe, expect, it } from "vitest"

const MiB = 1 << 20
const batch = 131_072
const unlimited = 100 * batch

/** A leader with the default limits, and one peer that begins to copy a large state. */
const leader = () => {
  const world = { now: 0, isReachable: true, mode: "snapshot", match: 0, warnings: new Array<string>() }
  const pacing = new Pacing(
    { maxHeldBytes: 64 * MiB, maxSnapshotBytes: 2_048 * MiB, machine: { copiedBytes: () => 10_000 * MiB } },
    { now: () => world.now, isReachable: () => world.isReachable, warn: (text) => world.warnings.push(text) }
  )
  const admits = (bytes: number) =>
    pacing.admits({
      role: { _tag: "Leader", progress: [[NodeId.make("c"), world]] },
      durable: { snapshot: { index: 1_000 } }
    }, bytes)
  /** Offers 100 entries per second, and returns the bytes that are admitted per second. */
  const rate = (seconds = 1, bytes = batch) => {
    let sum = 0
    for (let i = 0; i < 100 * seconds; i++, world.now += 10) if (admits(bytes)) sum += bytes
    return sum / seconds
  }
  const overtake = (seconds: number) => {
    admits(1)
    world.now += 1_000 * seconds
    world.match++
    admits(1)
  }
  return { admits, overtake, rate, world }
}

describe("the pacing of writes", () => {
  it("lets the writes during the next copy fit into the kept log, and halves them after another failure", () => {
    const { overtake, rate } = leader()
    overtake(200)
    const first = rate(100)
    expect(200 * first).toBeGreaterThan(256 * MiB)
    expect(200 * first).toBeLessThan(448 * MiB)
    overtake(100)
    expect(rate(100) / first).toBeCloseTo(0.5, 1)
  })

  it("is not caused by a member that never completes a copy", () => {
    expect(leader().rate(600)).toBe(unlimited)
  })

  it.each([
    ["has caught up", { mode: "replicate", match: 1_000 }],
    ["disconnects", { isReachable: false }],
    ["hangs", { now: 1_000_000 }]
  ])("ends when the member %s", (_, change) => {
    const { overtake, rate, world } = leader()
    overtake(200)
    expect(rate()).toBeLessThan(unlimited / 2)
    Object.assign(world, change)
    expect(rate()).toBe(unlimited)
  })

  it("never allows less than a batch per second, and gives up on a member that would need that", () => {
    const { overtake, rate, world } = leader()
    overtake(3_000)
    expect(rate(60)).toBeGreaterThanOrEqual(batch)
    overtake(3_000)
    expect([rate(), world.warnings.at(-1)]).toEqual([unlimited, expect.stringContaining("not slowed")])
  })

  it("lets small entries pass while a large one is paid for", () => {
    const { admits, overtake, rate } = leader()
    overtake(3_000)
    expect([admits(MiB), admits(MiB), rate(1, 100)]).toEqual([true, false, 10_000])
  })
})
