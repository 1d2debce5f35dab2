import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import type { NodeId } from "../../../src/core/NodeId.js"
import * as Id from "../../../src/core/NodeId.js"
import * as Quorum from "../../../src/core/Quorum.js"
import * as Configuration from "../../../src/protocols/raft/Configuration.js"

describe("Configuration: laws", () => {
  const ids = ["1", "2", "3", "4", "5"].map(Id.make)
  const change = FastCheck.record({
    _tag: FastCheck.constantFrom("AddVoter" as const, "AddLearner" as const, "Remove" as const),
    id: FastCheck.constantFrom(...ids)
  })
  const command = FastCheck.record({
    kind: FastCheck.constantFrom("simple", "enter", "leave"),
    changes: FastCheck.array(change, { maxLength: 4 })
  })
  const subsets = Array.from({ length: 2 ** ids.length }, (_, mask) => ids.filter((_, i) => mask >> i & 1))
  const wins = (configuration: Configuration.Configuration) =>
    subsets.filter((set) => Quorum.vote(Configuration.quorum(configuration), (id) => set.includes(id)) === "Won")

  it("consecutive configurations intersect, and the invariants of the lists hold", async () => {
    await FastCheck.assert(FastCheck.property(FastCheck.array(command, { maxLength: 8 }), (commands) => {
      let configuration = Configuration.make([ids[0]!])
      for (const { changes, kind } of commands) {
        const result = kind === "simple"
          ? Configuration.simple(configuration, changes)
          : kind === "enter"
          ? Configuration.enterJoint(configuration, changes, false)
          : Configuration.leaveJoint(configuration)
        if (result._tag === "Refused") continue
        const after = result.configuration
        const old = wins(configuration)
        expect(wins(after).every((a) => old.every((b) => a.some((id) => b.includes(id))))).toBe(true)
        expect(after.voters.length).toBeGreaterThan(0)
        expect(after.learners.some((id) => after.voters.includes(id) || after.outgoing.includes(id))).toBe(false)
        expect(after.learnersNext.every((id) => after.outgoing.includes(id) && !after.voters.includes(id))).toBe(true)
        configuration = after
      }
    }))
  })

  it("each refusal names its reason", () => {
    const [a, b, c] = ids as [NodeId, NodeId, NodeId]
    const one = Configuration.make([a])
    const joint = Configuration.enterJoint(one, [{ _tag: "AddVoter", id: b }], true)
    if (joint._tag === "Refused") throw new Error("refused")
    const tag = (result: Configuration.Result) => result._tag === "Refused" ? result.error : undefined
    expect(tag(Configuration.leaveJoint(one))).toEqual({ _tag: "NotJoint" })
    expect(tag(Configuration.enterJoint(Configuration.make([]), [], false))).toEqual({ _tag: "JointFromNothing" })
    expect(tag(Configuration.enterJoint(joint.configuration, [], false))).toEqual({
      _tag: "AlreadyJoint",
      outgoing: [a]
    })
    expect(tag(Configuration.simple(joint.configuration, []))).toEqual({ _tag: "SimpleInJoint", outgoing: [a] })
    expect(tag(Configuration.simple(one, [{ _tag: "Remove", id: a }]))).toEqual({ _tag: "NoVoters" })
    expect(tag(Configuration.simple(one, [{ _tag: "AddVoter", id: b }, { _tag: "AddVoter", id: c }])))
      .toEqual({ _tag: "SeveralVoters", changed: [b, c] })
  })
})
