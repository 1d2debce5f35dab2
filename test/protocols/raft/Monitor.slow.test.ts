import { assert, describe, it } from "@effect/vitest"
import { Listener } from "synod/lab/catalogue/invariants/raft/ClientInvariants"
import * as Invariants from "synod/lab/catalogue/invariants/raft/Invariants"
import { Monitor } from "synod/lab/catalogue/invariants/raft/Monitor"
import * as StepInvariants from "synod/lab/catalogue/invariants/raft/StepInvariants"
import type { Vocabulary } from "synod/lab/catalogue/scenarios/RaftKeyValue"
import * as RaftKeyValue from "synod/lab/catalogue/scenarios/RaftKeyValue"
import type { Scenario } from "synod/lab/simulation/Scenario"
import * as Simulation from "synod/lab/simulation/Simulation"
import type { Violation } from "synod/protocols/raft/Members"
import { mutants } from "../../lab/catalogue/mutants/raft.js"
import { isSoak, scaled, sized } from "../../scale.js"

interface Seen {
  steps: number
  fast: { readonly at: number; readonly violation: Violation } | undefined
  slow: { readonly at: number; readonly properties: ReadonlyArray<string> } | undefined
}

/**
 * The scenario, judged by the monitor and by its slow twin: every invariant on the whole set of nodes, after every
 * step. It goes on until the twin found something.
 */
const twins = (scenario: Scenario<Vocabulary>, seen: Seen): Scenario<Vocabulary> => ({
  ...scenario,
  session: () => {
    const session = scenario.session()
    const told = new Listener()
    let monitor: Monitor | undefined
    return {
      ...session,
      always: (members, changed, before) => {
        const at = seen.steps++
        monitor ??= new Monitor(members.map((member, i) => i === changed ? before : member))
        const violation = monitor.check(members, changed, before)
        if (violation !== undefined) seen.fast ??= { at, violation }
        const properties = [
          ...StepInvariants.all.flatMap(({ name, violated }) =>
            violated(before, members[changed]!) === undefined ? [] : [name]
          ),
          ...Invariants.all.flatMap(({ name, violated }) => violated(members, told) === undefined ? [] : [name])
        ]
        if (properties.length === 0) return undefined
        seen.slow = { at, properties }
        return { property: properties[0]!, detail: "" }
      },
      onRequest: (node, id, request) => {
        told.requested(node, id, request)
        monitor?.requested(node, id, request)
      },
      onReply: (node, id, reply) => {
        told.answered(node, id, reply)
        monitor?.answered(node, id, reply)
      },
      atEnd: () => []
    }
  }
})

const judge = (options: RaftKeyValue.Options, run: Omit<Simulation.Options, "calm">): Seen => {
  const seen: Seen = { steps: 0, fast: undefined, slow: undefined }
  Simulation.run(twins(RaftKeyValue.make(options), seen), { ...run, strategy: "random", calm: 500 })
  return seen
}

describe("the monitor and its simple implementation", () => {
  it("find no violation in runs with the published rules", () => {
    let steps = 0
    for (let seed = 1; seed <= scaled(2, 4); seed++) {
      const seen = judge({ nodes: seed % 2 === 0 ? 3 : 5 }, { seed, faults: "all", duration: 2_500 })
      assert.deepStrictEqual([seen.fast, seen.slow], [undefined, undefined])
      steps += seen.steps
    }
    assert.isAbove(steps, sized(2_000, 5_000))
  })

  it("detect the same violations: the monitor at the same step or earlier, and usually within one step", () => {
    let found = 0
    let same = 0
    for (const { found: { faults, plan, property: _, seed, ...options }, name, plant } of mutants) {
      if (options.drift !== undefined) continue // the simple implementation does not remember earlier leaders
      if (name.startsWith("R49") || name.startsWith("R50")) continue // about images, which neither of them reads
      if (!isSoak && found > 3) break
      // the simple implementation is slow in long runs, and the simulator's tests find each of these bugs
      const run = { seed, faults, duration: isSoak ? 8_000 : 3_000, ...(plan === undefined ? {} : { plan }) }
      const { fast, slow } = judge({ ...options, ...plant }, run)
      if (slow === undefined) continue
      found++
      assert.isDefined(fast, `${name}: only the twin found ${slow.properties.join()}`)
      assert.isAtMost(fast.at, slow.at, name)
      if (slow.at - fast.at <= 1 && slow.properties.includes(fast.violation.property)) same++
    }
    assert.isAbove(found, sized(3, 8))
    assert.isAbove(same, found / 2)
  })
})
