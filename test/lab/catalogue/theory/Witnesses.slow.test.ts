/** Every theorem has witnesses, and each gives the predicted result. */
import { describe, expect, it } from "@effect/vitest"
import { rows } from "synod/lab/catalogue/theory/index"
import { labelOf, type Row, type Witness } from "synod/lab/catalogue/theory/Witness"
import { isSoak } from "../../../scale.js"

/**
 * Witnesses that only a soak runs, by the beginning of their titles. They are long, and the tests that each comment
 * names check the same claims.
 */
const long = [
  // test/cli/Theory.live.test.ts
  "1.2.1 Ax: a snapshot of Chandy and Lamport",
  // the failure detectors in test/lab/catalogue/verified
  "2.2.1 Def/Thm: the same detector is perfect, without the bound",
  "2.4.1 Def: a timeout longer than delta",
  "2.4.1 Def: a fixed, shorter timeout",
  "4.2.1 Alg: strong accuracy, without bounds",
  "4.2.1 Alg: eventual P: strong completeness",
  // test/lab/consistency/lattice.slow.test.ts
  "3.1.3 Def: a stronger level implies the weaker ones: Holds",
  // test/protocols/paxos
  "4.1.1 Def: f + 1 crashes: Paxos stays safe",
  "4.2.1 Def: a crash at any step of Paxos",
  "4.2.1 Def: agreement, without the disk",
  "FLP Result: safety of two Paxos proposers",
  // test/lab/model/Byzantine.slow.test.ts and test/lab/simulation
  "4.3.1 Thm: agreement and validity with n = 4, quorum 3",
  "4.3.1 Alg: correct replicas execute the same orders, and an order can be executed",
  "4.3.1 Alg: every invariant holds, and clients get answers",
  "DLS Result: Raft answers",
  // the witness of FLP, which finds the same run
  "DLS Result: termination if GST may never come",
  // test/lab/catalogue/mutants
  "5.3.1 Def/Alg: every invariant of Raft is true in every state, without",
  "6.2.1 Def/Alg: no attempt fails because of missing or repeated values, without the number",
  // the commit protocols in test/lab/catalogue/verified, and test/lab/catalogue/theory/Traces.slow.test.ts
  "7.2.1 Def/Alg: AC5: all participants decide",
  "Paxos Commit Result: F = 1",
  "Paxos Commit Result: a commit takes the same messages as in two-phase commit, without F = 0",
  // test/cli/Verify.live.test.ts
  "8.3.1 Alg: every cell in the table of FloodSet is as documented: Holds"
]

const titleOf = ({ kind }: Row, { bounds, claim, predicted, without }: Witness): string =>
  `${kind}: ${claim}${without === undefined ? "" : `, without ${without}`}: ${predicted} (${bounds})`

const isLong = (row: Row, witness: Witness, beginnings = long): boolean =>
  beginnings.some((beginning) => `${row.number} ${titleOf(row, witness)}`.startsWith(beginning))

it("each long witness exists, and each number keeps a witness outside the soak", () => {
  const has = (row: Row, beginning: string) => row.witnesses.some((witness) => isLong(row, witness, [beginning]))
  expect(long.filter((beginning) => !rows.some((row) => has(row, beginning)))).toEqual([])
  const kept = new Set(rows.filter((row) => row.witnesses.some((one) => !isLong(row, one))).map(({ number }) => number))
  expect(rows.filter(({ number }) => !kept.has(number)).map(labelOf)).toEqual([])
})

/** `vitest -t "3.2.1"` runs a number's witnesses: titles begin with it. */
for (const row of rows) {
  describe(row.number, () => {
    for (const witness of row.witnesses.filter((one) => isSoak || !isLong(row, one))) {
      const { predicted, run } = witness
      it(titleOf(row, witness), () => {
        const { finding, verdict } = run()
        expect(`${verdict}: ${finding}`).toBe(`${predicted}: ${finding}`)
      })
    }

    it(`${labelOf(row)}: a premise is removed somewhere, and the verdict is another one`, () => {
      const kept = row.witnesses.filter(({ without }) => without === undefined)
      const removed = row.witnesses.filter(({ without }) => without !== undefined)
      expect(kept.length).toBeGreaterThan(0)
      expect(removed.some(({ predicted }) => kept.some((witness) => witness.predicted !== predicted))).toBe(true)
    })
  })
}
