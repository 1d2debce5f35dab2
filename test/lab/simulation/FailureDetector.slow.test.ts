import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import * as Prng from "synod/core/Prng"
import type { Vocabulary } from "synod/core/Protocol"
import type { Planted } from "synod/lab/catalogue/checked/DetectorBugs"
import { bugs } from "synod/lab/catalogue/checked/DetectorBugs"
import * as FailureDetector from "synod/lab/catalogue/scenarios/FailureDetector"
import type { Scenario } from "synod/lab/simulation/Scenario"
import * as Simulation from "synod/lab/simulation/Simulation"
import type { Config } from "synod/protocols/failure-detector/Heartbeat"
import * as Heartbeat from "synod/protocols/failure-detector/Heartbeat"
import * as Patience from "synod/protocols/failure-detector/Patience"
import { World } from "../../../benchmarks/suites/detector/World.js"
import { inSoak, scaled } from "../../scale.js"

type Bug = keyof typeof bugs

const course = { duration: 6_000, calm: 6_000, strategy: "random" } as const

const violated = (bug: Bug, seeds: number): ReadonlyArray<string> =>
  Simulation.runSeeds(FailureDetector.heartbeat({ nodes: 5, bug }), 1, seeds, { ...course, faults: "all" })
    .failures.map(({ violations }) => violations[0]!.property)

const seeds = scaled(1, 3)

describe("after the faults all nodes suspect the crashed ones and no others, and follow one leader", () => {
  const scenarios: { readonly [name: string]: <A>(use: <P extends Vocabulary>(scenario: Scenario<P>) => A) => A } = {
    adaptive: (use) => use(FailureDetector.heartbeat({ nodes: 5 })),
    timeout: (use) => use(FailureDetector.heartbeat({ nodes: 5, detector: "timeout" })),
    "phi-accrual": (use) => use(FailureDetector.heartbeat({ nodes: 5, detector: "phi-accrual" })),
    SWIM: (use) => use(FailureDetector.swim({ nodes: 5 }))
  }
  for (const [name, use] of Object.entries(scenarios)) {
    for (const faults of [...inSoak(...["crash", "network", "gray"] as const), "all"] as const) {
      it(`${name}, faults ${faults}`, () => {
        const { failures } = use((scenario) => Simulation.runSeeds(scenario, 1, seeds, { ...course, faults }))
        expect(failures.map(({ seed, violations }) => [seed, violations])).toEqual([])
      })
    }
  }
})

/** The planted bugs that the simulator finds, with the maximum number of seeds. */
const simulated: { readonly [B in Bug]?: readonly [property: string, seeds: number] } = {
  "refreshes-the-receiver": ["EventualAccuracy", 1],
  "waits-for-a-first-beat": ["Completeness", 3],
  "repeats-itself": ["EdgesAlternate", 1],
  "watches-itself": ["StrangersAreUnknown", 1],
  "late-beats-revive": ["NewsNeverGoBack", 3],
  "strangers-are-trusted": ["StrangersAreUnknown", 1],
  "never-suspects": ["Completeness", 1],
  "never-trusts-again": ["EventualAccuracy", 3]
}

describe("a planted bug is found by the simulator", () => {
  for (const [bug, [property, seeds]] of Object.entries(simulated)) {
    it(bug, () => expect(violated(bug as Bug, seeds)).toContain(property)) // the keys of the table are bugs
  }
})

const nodes = ["a", "b", "c", "d"].map(NodeId.make) as [NodeId.NodeId, ...Array<NodeId.NodeId>]
const [a, b] = nodes as unknown as [NodeId.NodeId, NodeId.NodeId]

const config: Config = {
  interval: 100,
  patience: Patience.growing(Patience.fixed(150), 5_000),
  ask: { before: 50, relays: 2 }
}

interface Story {
  readonly travel?: World<Heartbeat.Words>["conditions"]["travel"]
  readonly happens?: (world: World<Heartbeat.Words>) => void
  /** The virtual length of the run, and the time after which events are recorded. */
  readonly millis?: number
  readonly from?: number
}

/** Runs four nodes, and returns their events as `observer event subject`. */
const told = (
  planted: Planted,
  { from = 0, happens, millis = 10_000, travel = () => 2 }: Story
): ReadonlyArray<string> => {
  const lines: Array<string> = []
  const choices = Prng.make(5)
  const world: World<Heartbeat.Words> = new World(
    nodes,
    () => planted.protocol,
    { travel, choose: (n) => choices.below(n) },
    (observer, { _tag, node }) => {
      if (world.now >= from) lines.push(`${observer} ${_tag} ${node}`)
    }
  )
  happens?.(world)
  world.run(millis)
  return lines
}

/** The laws that need a whole event loop or a lasting partition, and the bug that violates each. */
const laws: ReadonlyArray<
  readonly [law: string, bug: Bug, story: Story, expected: (lines: ReadonlyArray<string>) => void]
> = [
  [
    "a node that was paused does not suspect all others when it continues",
    "trusts-the-clock",
    { happens: (world) => world.at(5_000, () => world.pause(a, 2_000)) },
    (lines) => expect(lines.filter((line) => line.startsWith("a Suspect"))).toEqual([])
  ],
  [
    "under a one-way cut, a node that others still hear stays trusted",
    "asks-nobody",
    { travel: (from, to) => from === b && to === a ? undefined : 2 },
    (lines) => expect(lines).toEqual([])
  ],
  [
    "false suspicions end, although the latency of messages was unknown",
    "never-grows",
    // half a second fast, then half a second slow, so the longest silence occurs every second
    { travel: (_from, _to, now) => now % 1_000 < 500 ? 2 : 490, from: 20_000, millis: 30_000 },
    (lines) => expect(lines).toEqual([])
  ],
  [
    "false suspicions end, although the timeout shrinks between the late heartbeats",
    "never-grows",
    { travel: (_from, _to, now) => now % 5_000 < 4_500 ? 2 : 90, from: 150_000, millis: 200_000 },
    (lines) => expect(lines).toEqual([])
  ]
]

describe("laws of the detector by heartbeats", () => {
  for (const [law, bug, story, expected] of laws) {
    it(`${law}; with ${bug} it does not hold`, () => {
      expected(told(Heartbeat.withPatience(config), story))
      expect(() => expected(told(bugs[bug].plant(config), story))).toThrow()
    })
  }

  it("the resolution of time changes the time of a suspicion by at most a tick, and never the suspected node; with counts-checks it does", () => {
    /** The time since the last heartbeat arrived. */
    const patience = (plant: (config: Config) => Planted, ticks: number): number => {
      let last = 0
      const world: World<Heartbeat.Words> = new World(
        nodes,
        () => plant({ ...config, patience: Patience.fixed(250), ticks }).protocol,
        { travel: () => 2, choose: () => 0 },
        (_, { node }) => {
          expect(node).toBe(b)
          last = world.now
        }
      )
      world.at(1_010, () => world.crash(b))
      world.run(3_000)
      return last - 1_002
    }
    const holds = (plant: (config: Config) => Planted): void => {
      for (const ticks of [1, 2, 5, 10, 20, 50]) {
        expect(patience(plant, ticks)).toBeGreaterThanOrEqual(250)
        expect(patience(plant, ticks)).toBeLessThanOrEqual(250 + 2 * 100 / ticks)
      }
    }
    holds(Heartbeat.withPatience)
    expect(() => holds(bugs["counts-checks"].plant)).toThrow()
  })
})

it("every planted bug is found by the simulator or by a law", () => {
  expect(new Set([...Object.keys(simulated), ...laws.map(([, bug]) => bug), "counts-checks"])).toEqual(
    new Set(Object.keys(bugs))
  )
})
