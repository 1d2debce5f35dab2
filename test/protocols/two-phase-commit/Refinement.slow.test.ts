import { describe, expect, it } from "@effect/vitest"
import { encode } from "synod/core/Canonical"
import * as NodeId from "synod/core/NodeId"
import type { Options } from "synod/lab/catalogue/checked/TwoPhaseCommit"
import { twoPhaseCommit } from "synod/lab/catalogue/checked/TwoPhaseCommit"
import type { Variables } from "synod/lab/catalogue/published/TransactionCommit"
import { transactionCommit } from "synod/lab/catalogue/published/TransactionCommit"
import { checkSystem } from "synod/lab/checker/Checker"
import type { Durable } from "synod/protocols/two-phase-commit/Durable"
import { inSoak } from "../../scale.js"
import { tx } from "./support.js"

const transaction = tx(1, 1, NodeId.make("c"))

/** A participant as a resource manager of TCommit, by what is on its disk. */
const managerOf = ({ outcomes, prepared }: Durable) => {
  const outcome = outcomes.get(transaction)
  if (outcome !== undefined) return outcome === "commit" ? "committed" : "aborted"
  return prepared.has(transaction) ? "prepared" : "working"
}

/** Every step of the protocol changes nothing that TCommit sees, or is one of its steps. */
const refines = (options: Options) => {
  const model = twoPhaseCommit(options)
  const specification = transactionCommit(options.participants)
  type System = Parameters<typeof seen>[0]
  const seen = ({ nodes }: { readonly nodes: ReadonlyArray<{ readonly durable: { readonly commit: Durable } }> }) =>
    Object.fromEntries(
      Object.keys(specification.initial[0]!).map((name, i) => [name, managerOf(nodes[i + 1]!.durable.commit)])
    ) as Variables // the coordinator is the first node, and is not a participant
  const isStep = (before: System, after: System): boolean => {
    const [from, to] = [seen(before), encode(seen(after))]
    return encode(from) === to ||
      specification.actions.some((action) => action.step(from).some((change) => encode({ ...from, ...change }) === to))
  }
  return checkSystem({
    ...model,
    properties: [
      {
        name: "refines TCommit",
        kind: "alwaysStep",
        reads: "nodes",
        holds: ({ after, before }) => isStep(before, after)
      },
      {
        name: "commits",
        kind: "sometimes",
        reads: "nodes",
        holds: (system) => Object.values(seen(system)).every((one) => one === "committed")
      }
    ]
  })
}

describe("two-phase commit refines TCommit", () => {
  it.each<readonly [string, Options]>([
    ...inSoak(["with 3 participants", { participants: 3 }] as const),
    ["where a node crashes and comes back", { participants: 2, faults: { crashes: 1, restarts: 1 } }],
    ["where peers are asked", { participants: 2, isCooperative: true, faults: { crashes: 1 } }]
  ])("%s", (_, options) => {
    const { complete, properties } = refines(options)
    expect([complete, ...properties.map(({ verdict }) => verdict)]).toEqual([true, "holds", "holds"])
  })
})
