import { assert, describe, it } from "@effect/vitest"
import { bugs } from "synod/lab/catalogue/checked/PbftBugs"
import * as PbftKeyValue from "synod/lab/catalogue/scenarios/PbftKeyValue"
import * as Simulation from "synod/lab/simulation/Simulation"
import { inSoak, isSoak, scaled, sized } from "../../scale.js"

const options = { duration: 6_000, calm: 6_000, strategy: "random" } as const

const runWith = (seed: number, shape: PbftKeyValue.Shape) =>
  Simulation.run(PbftKeyValue.make(shape), { ...options, seed, faults: "all" })

/** The timeout in real time, which must be long enough for a busy machine. */
const timeout = 180_000

describe("PBFT in the simulator", { timeout }, () => {
  it("a run without faults has no violation, and answers its clients", () => {
    const report = Simulation.run(PbftKeyValue.make({ nodes: 4 }), {
      duration: 1_000,
      calm: 1_000,
      seed: 1,
      faults: "none"
    })
    assert.deepStrictEqual(report.violations, [])
    assert.isAbove(report.operations, 50)
  })

  it.each([[4, scaled(1, 3)], ...inSoak<[number, number]>([7, scaled(1)])])(
    "every fault and f Byzantine nodes, %i replicas: every invariant holds after every step, every history is linearizable",
    (nodes, seeds) => {
      for (let seed = 1; seed <= seeds; seed++) {
        const short = { duration: 1_500, calm: 3_000, seed, faults: "all" } as const
        assert.deepStrictEqual(Simulation.run(PbftKeyValue.make({ nodes }), short).violations, [], `seed ${seed}`)
      }
    }
  )

  it.each([...inSoak({ imaging: 30 }), { imaging: 200, checkpointEvery: 4 }])(
    "every invariant holds while applications create the images and choose the digests: %o",
    (shape) => {
      for (let seed = 1; seed <= scaled(1, 2); seed++) {
        const short = { duration: 1_500, calm: 3_000, seed, faults: "all" } as const
        const { violations } = Simulation.run(PbftKeyValue.make({ nodes: 4, ...shape }), short)
        assert.deepStrictEqual(violations, [], `seed ${seed}`)
      }
    }
  )

  it("every invariant holds, and every client is answered, while replicas fit their repetitions to the links", () => {
    for (let seed = 1; seed <= scaled(6, 6); seed++) {
      assert.deepStrictEqual(runWith(seed, { nodes: 4, maxStatusGap: 32 }).violations, [], `seed ${seed}`)
    }
  })

  it("equal seeds give equal traces", () => {
    const times = sized({ duration: 500, calm: 500 }, options)
    const hash = (seed: number) =>
      Simulation.run(PbftKeyValue.make({ nodes: 4 }), { ...times, seed, faults: "all" }).traceHash
    const first = hash(3)
    assert.strictEqual(hash(3), first)
    assert.notStrictEqual(first, hash(4))
  })
})

/**
 * For each bug: a seed that finds it, the violated property, and the parameters of a run without faults if that finds
 * it too. `test/protocols/pbft/Rules.test.ts` covers the other bugs.
 */
const found: {
  readonly [bug: string]: readonly [seed: number, property: string, clean?: Omit<PbftKeyValue.Shape, "nodes">]
} = {
  "B2-votes-unmatched": [1, "PreparedUnique"],
  "B3-one-answer": [2, "ClientCertificateSound"],
  "B4-new-view-believed": [13, "NewViewPreservesCommitted"],
  "B5-claims-believed": [27, "NewViewPreservesCommitted"],
  "B6-gaps": [1, "AnsweredAfterHeal"],
  // the patience is shorter than a view change, so a new view starts only if the patience grows
  "B9-patience-constant": [1, "AnsweredAfterHeal", { patience: 2 }],
  // an order is always waiting, although each single one is executed soon
  "B11-patience-not-renewed": [1, "ViewLastsAfterHeal", { patience: 50, clients: 16 }],
  "B12-hasty-vote": [1, "PromisesAreDurable"],
  "B15-second-proposal": [1, "NoDoubleVote"],
  "B17-invented-orders": [1, "RequestAuthentic"],
  "B21-answers-not-in-checkpoint": [1, "EvidenceSound"],
  "B22-prepared-by-few": [1, "PreparedUnique"],
  "B22-stable-by-few": [1, "StableHasCertificate"],
  "B23-evidence-across-views": [3, "EvidenceSound"],
  "B24-executed-twice": [1, "ExecutedInOrder"]
}

const runClean = (seed: number, shape: PbftKeyValue.Shape) =>
  Simulation.run(PbftKeyValue.make(shape), { duration: 200, calm: 6_000, seed, faults: "none", strategy: "random" })

describe("planted bugs of PBFT", { timeout }, () => {
  // these two show only in long runs, and B6 also violates a property of progress
  const planted = Object.entries(found).filter(([bug]) => isSoak || !bug.includes("patience"))

  it.each(planted)("%s violates the expected property", (bug, [seed, property, clean]) => {
    assert.isTrue(bugs.some(({ name }) => name === bug))
    const { violations } = clean === undefined
      ? runWith(seed, { nodes: 4, bug })
      : runClean(seed, { nodes: 4, bug, ...clean })
    assert.include(violations.map((violation) => violation.property), property)
    if (isSoak && clean !== undefined) assert.deepStrictEqual(runClean(seed, { nodes: 4, ...clean }).violations, [])
  })
})
