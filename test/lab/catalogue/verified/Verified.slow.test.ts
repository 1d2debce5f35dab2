import { describe, expect, it } from "@effect/vitest"
import { isDeepStrictEqual } from "node:util"
import { subjects } from "synod/lab/catalogue/verified/index"
import type { Result, RowReport } from "synod/lab/checker/Verifier"
import { begin } from "synod/lab/checker/Verifier"
import { isSoak } from "../../../scale.js"

const subjectOf = (name: string) => subjects.find((subject) => subject.name === name)!

/** Rows of more than 10,000 states: the command runs them, and these tests do not. */
const large: { readonly [protocol: string]: ReadonlyArray<string> } = {
  raft: [
    "GST, none (2 nodes, 2 terms)",
    "GST, 1 crash, 1 restart (2 nodes, 2 terms)",
    "1 crash, 1 restart (2 nodes, 2 terms, delayed writes)",
    "none (3 nodes, 1 term, ordered channels)"
  ],
  "timeout-detector": ["GST, 1 crash (2 nodes, timeout 3)"],
  "adaptive-detector": ["GST, none (2 nodes, timeout 1)", "GST, 1 crash (2 nodes, timeout 1)"],
  omega: ["GST, 1 crash (2 nodes, timeout 3)"],
  "consistent-broadcast": ["1 liar (4 nodes, the sender, quorums of 3)", "1 liar (4 nodes, another, quorums of 3)"],
  "two-phase-commit": [
    "1 crash, 1 restart (delayed writes)",
    "1 crash, 1 restart (participants in doubt ask each other)",
    "2 crashes, 1 restart",
    "2 crashes, 2 restarts"
  ],
  "paxos-commit": [
    "1 crash (f = 0, 2 participants)",
    "1 crash, 1 restart (f = 0, 2 participants)",
    "1 crash, 1 restart (f = 0, 1 participant, delayed writes)",
    "none (f = 1, 1 participant)",
    "1 crash, 1 restart (f = 0, 1 participant, the client repeats its request, a store suspects the coordinator)",
    "1 crash, 1 restart (f = 1, 1 participant, a store suspects the coordinator)",
    "none (f = 1, 2 participants, a store suspects the coordinator)",
    "GST, 1 crash (f = 1, 2 participants)"
  ],
  pbft: ["1 liar (4 nodes, another, silent)"],
  "lamport-mutex": ["none (3 nodes, 1 entry each)"],
  maekawa: ["none (5 nodes, 1 entry for 3 of them)", "1 duplicate (2 nodes, 2 entries each)"]
}

const known = new Map<string, RowReport>()

/** A row without a planted bug is run once. */
const report = (protocol: string, faults: string): RowReport => {
  const key = `${protocol}: ${faults}`
  const before = known.get(key)
  if (before !== undefined) return before
  const found = begin(subjectOf(protocol)).find((row) => row.faults === faults)!.start().run()
  known.set(key, found)
  return found
}

const told = ({ property, traceLength, verdict }: Result): readonly [property: string, verdict: string] => [
  property,
  traceLength === undefined ? verdict : `${verdict} in ${traceLength}`
]

/** Outside a soak, a larger row is searched only this far, and its undecided cells are left to the soak. */
const firstStates = 200

describe("every cell is as documented", () => {
  for (const subject of subjects) {
    it(subject.name, () => {
      for (const row of begin(subject)) {
        const { faults } = row
        if (large[subject.name]?.includes(faults) === true) continue
        const { end, results } = isSoak ? report(subject.name, faults) : row.start().run({ maxStates: firstStates })
        if (isSoak) expect([faults, end]).toEqual([faults, "exhausted"])
        const decided = results.filter(({ verdict }) => end === "exhausted" || verdict !== "unknown")
        expect(decided.filter(({ isExpected }) => !isExpected).map((result) => [faults, ...told(result)])).toEqual([])
      }
    })
  }
})

/** Of each planted bug a row that shows it, and how long the shortest run to it is. */
const bugs: ReadonlyArray<
  readonly [
    protocol: string,
    mutant: string,
    faults: string,
    found: { readonly [property: string]: string },
    maxStates?: number
  ]
> = [
  ["paxos", "propose-own", "none (2 nodes, 2 proposers)", { agreement: "violated in 18" }],
  ["paxos", "accept-below-promise", "none (2 nodes, 2 proposers)", { agreement: "violated in 18" }],
  ["flood-set", "one-round-short", "rounds, 1 crash (f = 1)", { agreement: "violated in 2" }],
  ["flood-set", "decide-own", "rounds, none (f = 0)", { agreement: "violated in 2" }],
  ["oral-messages", "one-round-short", "rounds, 1 liar (4 nodes, the commander)", { agreement: "violated in 2" }],
  ["raft", "votes-twice", "none (3 nodes, 1 term, ordered channels)", {
    "one leader a term": "violated in 10",
    "leaders have quorums": "violated in 9"
  }],
  ["raft", "one-vote-wins", "none (2 nodes, 2 terms)", {
    "one leader a term": "violated in 2",
    "leaders have quorums": "violated in 1"
  }],
  ["raft", "forgets-votes", "GST, none (2 nodes, 2 terms)", { "leader possible": "violated" }],
  ["two-phase-commit", "no-is-yes", "none", {
    "AC1 agreement": "violated in 7",
    "AC2 commit validity": "violated in 7"
  }],
  ["two-phase-commit", "yes-is-no", "none", { "AC3 abort validity": "violated in 4", "commit possible": "violated" }],
  ["two-phase-commit", "abort-in-doubt", "none", {
    "AC1 agreement": "violated in 8",
    "AC2 commit validity": "violated in 9",
    "AC3 abort validity": "violated in 4"
  }],
  ["two-phase-commit", "forget-promise", "1 crash, 1 restart", {
    "AC1 agreement": "violated in 11",
    "AC2 commit validity": "violated in 11"
  }],
  ["two-phase-commit", "forget-commit", "1 crash, 1 restart", {
    "AC1 agreement": "violated in 11",
    "AC2 commit validity": "violated in 12"
  }],
  ["two-phase-commit", "forget-outcome", "1 crash, 1 restart", {
    "AC1 agreement": "violated in 11",
    "AC2 commit validity": "violated in 16",
    "AC4 stability": "violated in 12"
  }],
  ["two-phase-commit", "silent-coordinator", "1 drop", { "AC5 termination": "violated in 8" }],
  ["paxos-commit", "own-wish", "1 crash, 1 restart (f = 0, 1 participant, delayed writes)", {
    "AC1 agreement": "violated in 16",
    "AC2 commit validity": "violated in 19"
  }, 64_000],
  ["paxos-commit", "silence-is-yes", "none (f = 0, 2 participants)", {
    "AC1 agreement": "violated in 7",
    "AC2 commit validity": "violated in 6"
  }],
  ["paxos-commit", "counts-twice", "none (f = 1, 1 participant)", { "AC1 agreement": "violated in 10" }],
  ["paxos-commit", "coordinator-decides", "none (f = 0, 2 participants)", { "AC3 abort validity": "violated in 2" }],
  ["paxos-commit", "nobody-leads", "GST, 1 crash (f = 1, 1 participant)", { "AC5 termination": "violated in 47" }],
  ["paxos-commit", "part-is-whole", "none (f = 1, 2 participants, a store suspects the coordinator)", {
    "AC2 commit validity": "violated in 14",
    "AC5 termination": "holds"
  }, 128_000],
  ["paxos-commit", "forget-promise", "1 crash, 1 restart (f = 0, 2 participants)", {
    "AC1 agreement": "violated in 11",
    "AC2 commit validity": "violated in 11"
  }],
  ["paxos-commit", "forget-acceptance", "1 crash, 1 restart (f = 0, 1 participant, delayed writes)", {
    "AC1 agreement": "violated in 21",
    "AC2 commit validity": "violated in 23"
  }, 64_000],
  ["linearizable-register", "no-majority", "none (3 servers, 1 client)", { linearizable: "violated in 4" }],
  ["linearizable-register", "clock-only", "none (2 servers, 2 clients)", { linearizable: "violated in 24" }],
  ["single-copy-register", "forget", "none (1 server, 2 clients)", {
    linearizable: "violated in 4",
    "reads see writes": "violated"
  }],
  ["reliable-broadcast", "deaf-to-itself", "none (2 speakers)", {
    validity: "violated in 2",
    "delivery possible": "violated"
  }],
  ["reliable-broadcast", "deliver-copies", "2 crashes (1 speaker)", { "no duplication": "violated in 4" }],
  ["reliable-broadcast", "blame-the-relay", "2 crashes (1 speaker)", {
    integrity: "violated in 4",
    agreement: "violated in 5"
  }],
  ["reliable-broadcast", "no-relay", "rounds, 1 crash (2 speakers)", { agreement: "violated in 4" }],
  ["best-effort-broadcast", "deaf-to-itself", "none (2 speakers)", {
    validity: "violated in 2",
    "delivery possible": "violated"
  }],
  ["timeout-detector", "refreshes-the-receiver", "rounds, none (3 nodes)", {
    "strong accuracy": "violated in 4",
    "weak accuracy": "violated in 8",
    "eventual strong accuracy": "violated in 7",
    "eventual weak accuracy": "violated in 7"
  }],
  ["timeout-detector", "never-suspects", "rounds, 1 crash (3 nodes)", {
    "strong completeness": "violated in 4",
    "weak completeness": "violated in 4"
  }],
  ["adaptive-detector", "never-grows", "GST, none (2 nodes, timeout 1)", {
    "eventual strong accuracy": "violated in 19",
    "eventual weak accuracy": "violated in 19"
  }],
  ["omega", "refreshes-the-receiver", "rounds, 2 crashes (3 nodes)", { "a stable leader": "violated in 7" }],
  ["peterson", "keep-the-turn", "none", { exclusion: "violated in 8", "no starvation": "violated in 12" }],
  ["peterson", "want-late", "none", { exclusion: "violated in 8" }],
  ["increment-lock", "lock-without-looking", "none (2 threads)", { exclusion: "violated in 2" }],
  ["lamport-mutex", "enter-unacknowledged", "none (2 nodes, 2 entries each)", {
    exclusion: "violated in 12",
    "first come, first served": "violated in 11",
    "tokens grow": "violated in 12"
  }],
  ["lamport-mutex", "silent-release", "none (2 nodes, 2 entries each)", {
    "no deadlock": "violated in 10",
    "no starvation": "violated in 10"
  }],
  ["lamport-mutex", "deaf-clock", "none (2 nodes, 2 entries each)", {
    exclusion: "violated in 6",
    "first come, first served": "violated in 4"
  }],
  ["ricart-agrawala", "never-defer", "none (2 nodes, 2 entries each)", {
    exclusion: "violated in 6",
    "first come, first served": "violated in 4",
    "tokens grow": "violated in 6"
  }],
  ["ricart-agrawala", "forget-deferred", "none (2 nodes, 2 entries each)", {
    "no deadlock": "violated in 8",
    "no starvation": "violated in 8"
  }],
  ["ricart-agrawala", "deaf-clock", "none (2 nodes, 2 entries each)", {
    exclusion: "violated in 6",
    "first come, first served": "violated in 4",
    "tokens grow": "violated in 6"
  }],
  ["roucairol-carvalho", "keep-what-was-given", "none (2 nodes, 2 entries each)", {
    exclusion: "violated in 8",
    "tokens grow": "violated in 8"
  }],
  ["roucairol-carvalho", "never-ask-again", "none (3 nodes, the last one enters twice)", {
    "no deadlock": "violated in 21",
    "no starvation": "violated in 21"
  }],
  ["maekawa", "never-yield", "none (3 nodes, 1 entry each)", {
    "no deadlock": "violated in 7",
    "no starvation": "violated in 7"
  }],
  ["maekawa", "first-untold", "none (5 nodes, 1 entry for 3 of them)", {
    "no deadlock": "violated in 13",
    "no starvation": "violated in 13"
  }],
  ["maekawa", "vote-for-all", "none (3 nodes, 1 entry each)", {
    exclusion: "violated in 6",
    "tokens grow": "violated in 6"
  }],
  ["suzuki-kasami", "keep-a-copy", "none (3 nodes, 1 entry each)", {
    exclusion: "violated in 4",
    "tokens grow": "violated in 4"
  }],
  ["suzuki-kasami", "ask-the-first", "none (3 nodes, 1 entry each)", {
    "no deadlock": "violated in 7",
    "no starvation": "violated in 7"
  }],
  ["raymond", "keep-a-copy", "none (3 nodes, 1 entry each)", {
    exclusion: "violated in 4",
    "tokens grow": "violated in 4"
  }],
  ["raymond", "never-ask-back", "none (3 nodes, 1 entry each)", {
    "no deadlock": "violated in 8",
    "no starvation": "violated in 8"
  }],
  ["lock", "release-waits", "none (3 clients)", { "no deadlock": "violated in 3", "no starvation": "violated in 3" }],
  ["lock", "first-release-frees", "none (3 clients)", {
    "exclusion": "violated in 4",
    "release by the holder": "violated in 3"
  }],
  ["lock", "ghost-waiter", "none (3 clients)", {
    "giving up leaves the queue": "violated in 3",
    "no deadlock": "violated in 5",
    "no starvation": "violated in 5"
  }],
  ["lock", "timeout-beats-grant", "none (2 clients, twice, 1 lost answer)", {
    "no deadlock": "violated in 3",
    "no starvation": "violated in 3"
  }],
  ["lock", "cancel-frees-grant", "none (2 clients, twice, 1 lost answer)", {
    "exclusion": "violated in 3",
    "release by the holder": "violated in 2",
    "first come, first served": "violated in 8",
    "giving up leaves the queue": "violated in 7",
    "no deadlock": "violated in 7",
    "no starvation": "violated in 7"
  }],
  ["lock", "freed-before-hand-over", "none (3 clients)", {
    "first come, first served": "violated in 4",
    "no deadlock": "violated in 3",
    "no starvation": "violated in 3"
  }],
  ["lock", "owner-is-node", "none (3 clients)", { "exclusion": "violated in 2" }],
  ["lock", "life-is-node", "none (3 clients, 1 node that restarts)", {
    "exclusion": "violated in 4",
    "release by the holder": "violated in 3",
    "first come, first served": "violated in 5",
    "no deadlock": "violated in 4",
    "no starvation": "violated in 4"
  }],
  ["lock", "no-expiry", "none (3 clients, 1 node that restarts)", {
    "no deadlock": "violated in 4",
    "no starvation": "violated in 4"
  }],
  ["lock", "retry-re-enters", "none (2 clients, twice, 1 lost answer)", {
    "first come, first served": "violated in 5",
    "no deadlock": "violated in 4",
    "no starvation": "violated in 4"
  }],
  ["lock", "forgets-the-ended", "none (2 clients, twice, 1 lost answer)", {
    "first come, first served": "violated in 6",
    "giving up leaves the queue": "violated in 4",
    "no deadlock": "violated in 5",
    "no starvation": "violated in 5"
  }],
  ["lock", "retry-frees-next", "none (2 clients, twice, 1 lost answer)", {
    "exclusion": "violated in 5",
    "release by the holder": "violated in 4",
    "no deadlock": "violated in 7",
    "no starvation": "violated in 7"
  }],
  ["lock", "try-enqueues", "none (3 clients)", {
    "giving up leaves the queue": "violated in 2",
    "no deadlock": "violated in 4",
    "no starvation": "violated in 4"
  }],
  ["lock", "silent-grant", "none (3 clients)", { "no starvation": "violated in 4" }],
  ["lock", "one-waiter-a-node", "none (3 clients)", {
    "no deadlock": "violated in 5",
    "no starvation": "violated in 5"
  }],
  ["lock", "tokens-begin-anew", "none (3 clients)", { "tokens grow": "violated in 3" }],
  ["ewd840", "stay-white", "none (3 nodes)", { "no false detection": "violated in 5" }],
  ["ewd840", "pass-while-active", "none (3 nodes)", { "no false detection": "violated in 3" }],
  ["sync-termination-detection", "claim-early", "none (3 nodes)", { "no false detection": "violated in 1" }]
]

/** Long searches for bugs that `test/lab/catalogue/mutants` also finds. Only a soak runs them here. */
const repeated = new RegExp(`^(${
  [
    "lock: .*",
    "raft: votes-twice",
    "two-phase-commit: (forget-.*|silent-coordinator)",
    "paxos-commit: (own-wish|counts-twice|nobody-leads|part-is-whole|forget-.*)",
    "adaptive-detector: never-grows",
    "roucairol-carvalho: never-ask-again",
    "maekawa: first-untold"
  ].join("|")
})$`)

describe("a planted bug is found, with a shortest run", () => {
  for (const [protocol, mutant, faults, found, maxStates = 16_000] of bugs) {
    if (!isSoak && repeated.test(`${protocol}: ${mutant}`)) continue
    it(`${protocol}: ${mutant}`, () => {
      const row = begin(subjectOf(protocol), mutant).find((one) => one.faults === faults)!
      const search = row.start()
      const wrongWithin = (maxStates: number) =>
        Object.fromEntries(
          search.run({ maxStates }).results
            .filter(({ isExpected, verdict }) => !isExpected && verdict !== "unknown")
            .map(told)
        )
      // most bugs show long before the limit
      let limit = isSoak ? maxStates : maxStates / 16
      let wrong = wrongWithin(limit)
      while (limit < maxStates && !isDeepStrictEqual(wrong, found)) wrong = wrongWithin(limit *= 4)
      expect(wrong).toEqual(found)
    })
  }

  it("every planted bug is in the list", () => {
    expect(bugs.map(([protocol, mutant]) => `${protocol}: ${mutant}`).toSorted()).toEqual(
      subjects.flatMap(({ mutants, name }) => Object.keys(mutants).map((mutant) => `${name}: ${mutant}`)).toSorted()
    )
  })
})

describe("one more fault, or one premise less, reverses a verdict", () => {
  const flips: ReadonlyArray<
    readonly [protocol: string, property: string, holds: string, violated: string, length: number]
  > = [
    ["flood-set", "agreement", "rounds, 1 crash (f = 1)", "rounds, 2 crashes (f = 1)", 3],
    ["oral-messages", "agreement", "rounds, 1 liar (4 nodes, another)", "rounds, 1 liar (3 nodes, another)", 3],
    [
      "consistent-broadcast",
      "validity",
      "1 liar (4 nodes, another, silent, quorums of 3)",
      "1 liar (3 nodes, another, silent, quorums of 3)",
      4
    ],
    ["two-phase-commit", "AC5 termination", "1 crash, 1 restart", "1 crash", 7],
    [
      "paxos-commit",
      "AC5 termination",
      "GST, 1 crash (f = 1, 1 participant)",
      "GST, 1 crash (f = 0, 2 participants)",
      10
    ],
    ["reliable-broadcast", "agreement", "1 drop (1 speaker)", "2 drops (1 speaker)", 4],
    ["best-effort-broadcast", "agreement", "rounds, none (2 speakers)", "rounds, 1 crash (2 speakers)", 4],
    [
      "linearizable-register",
      "operations return",
      "1 partition, 1 heal (3 servers, 1 client)",
      "1 partition (3 servers, 1 client)",
      2
    ],
    ["single-copy-register", "linearizable", "none (1 server, 2 clients)", "none (2 servers, 2 clients)", 4],
    [
      "timeout-detector",
      "eventual strong accuracy",
      "GST, 1 crash (2 nodes, timeout 3)",
      "GST, 1 crash (2 nodes, timeout 1)",
      19
    ],
    ["timeout-detector", "strong accuracy", "rounds, 1 crash (3 nodes)", "1 crash (2 nodes)", 7],
    ["omega", "a stable leader", "GST, 1 crash (2 nodes, timeout 3)", "GST, 1 crash (2 nodes, timeout 1)", 19],
    [
      "lamport-mutex",
      "exclusion",
      "none (2 nodes, 2 entries each)",
      "none (2 nodes, 2 entries each, links that reorder messages)",
      6
    ],
    ["ricart-agrawala", "no starvation", "none (2 nodes, 2 entries each)", "1 crash (2 nodes)", 2],
    ["suzuki-kasami", "exclusion", "none (2 nodes, 2 entries each)", "1 duplicate (2 nodes, 2 entries each)", 8],
    [
      "maekawa",
      "exclusion",
      "1 crash, 1 restart (reliable links, and a disk)",
      "1 crash, 1 restart (memory is lost)",
      8
    ],
    ["raft", "a stable leader", "GST, none (3 nodes, 1 term)", "1 crash (3 nodes, 1 term)", 4]
  ]
  for (const [protocol, property, holds, violated, length] of flips) {
    // the rows with these bounds take seconds, and the other pairs show the same of the table
    if (!isSoak && /^GST, 1 crash|^1 crash, 1 restart$/.test(holds)) continue
    it(`${protocol}, ${property}: ${holds}, and ${violated}`, () => {
      const cell = (faults: string) => report(protocol, faults).results.find((one) => one.property === property)
      expect(cell(holds)?.verdict).toMatch(/^holds/)
      expect(cell(violated)).toMatchObject({ verdict: "violated", traceLength: length, isExpected: true })
    })
  }
})
