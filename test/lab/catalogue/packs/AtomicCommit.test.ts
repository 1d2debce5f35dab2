import { describe, expect, it } from "@effect/vitest"
import type { Decision } from "synod/lab/catalogue/packs/AtomicCommit"
import * as AtomicCommit from "synod/lab/catalogue/packs/AtomicCommit"
import { broken, judged } from "./scripts.js"

interface Party {
  readonly vote?: "yes" | "no"
  readonly decided?: ReadonlyArray<Decision>
  readonly isDown?: boolean
}
interface Run {
  readonly p: Party
  readonly q: Party
  readonly told?: Decision
  readonly hasFailed?: boolean
}

const start: Run = { p: {}, q: {} }
const yes = { vote: "yes" } as const
const no = { vote: "no" } as const
const commit = { vote: "yes", decided: ["commit"] } as const
const abort = { vote: "yes", decided: ["abort"] } as const

/** The two witnesses are left out: a script is one run. */
const of = (...states: ReadonlyArray<Run>) => {
  const { "abort possible": _, "commit possible": __, ...rest } = judged([start, ...states], (now) => {
    const party = (at: { readonly at: number }, name: string): Party => name === "p" ? now(at).p : now(at).q
    return AtomicCommit.claims({
      participants: ["p", "q"],
      isUp: (at, name) => party(at, name).isDown !== true,
      vote: (at, name) => party(at, name).vote,
      decided: (at, name) => party(at, name).decided ?? [],
      decidedElsewhere: (at) => now(at).told === undefined ? [] : [now(at).told!],
      hasFailed: (at) => now(at).hasFailed === true
    })
  })
  return broken(rest)
}

describe("the pack of atomic commit", () => {
  it("holds if all vote yes and commit, or if one votes no and all abort", () => {
    expect(of({ p: yes, q: yes }, { p: commit, q: commit, told: "commit" })).toEqual({})
    expect(of({ p: yes, q: no }, { p: abort, q: { ...no, decided: ["abort"] } })).toEqual({})
  })

  it("AC1 is violated by a commit and an abort, also if one of them is the answer of the coordinator", () => {
    expect(of({ p: yes, q: yes, hasFailed: true }, { p: commit, q: abort, hasFailed: true })).toEqual({
      "AC1 agreement": "violated in 2"
    })
    expect(of({ p: commit, q: commit, told: "abort", hasFailed: true })).toEqual({ "AC1 agreement": "violated in 1" })
  })

  it("AC2 is violated by a commit if a participant voted no, or has not voted yet", () => {
    expect(of({ p: yes, q: no }, { p: commit, q: { vote: "no", decided: ["commit"] } })).toEqual({
      "AC2 commit validity": "violated in 2"
    })
    expect(of({ p: commit, q: {} }, { p: commit, q: commit })).toEqual({ "AC2 commit validity": "violated in 1" })
  })

  it("AC3 is violated by an abort if all voted yes and nothing failed", () => {
    expect(of({ p: yes, q: yes }, { p: abort, q: abort })).toEqual({ "AC3 abort validity": "violated in 2" })
    expect(of({ p: yes, q: yes, hasFailed: true }, { p: abort, q: abort, hasFailed: true })).toEqual({})
  })

  it("AC4 is violated by a changed decision", () => {
    expect(
      of({ p: commit, q: commit }, { p: { vote: "yes", decided: ["commit", "abort"] }, q: commit, hasFailed: true })
    )
      .toEqual({ "AC1 agreement": "violated in 2", "AC4 stability": "violated in 2" })
  })

  it("AC5 is violated if a participant that voted and stays up never decides, but not if it stays down", () => {
    expect(of({ p: commit, q: yes })).toEqual({ "AC5 termination": "violated in 1" })
    expect(of({ p: commit, q: { ...yes, isDown: true } })).toEqual({})
  })

  it("commit and abort are both possible", () => {
    const told = judged([start, { p: yes, q: yes }], (now) =>
      AtomicCommit.claims({
        participants: ["p"],
        isUp: () => true,
        vote: (at) => now(at).p.vote,
        decided: () => [],
        hasFailed: () => false
      }))
    expect(told).toMatchObject({ "commit possible": "violated", "abort possible": "violated" })
  })
})
