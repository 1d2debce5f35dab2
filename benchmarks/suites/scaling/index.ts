/**
 * How the costs of an operation grow with the nodes, the partitions and the actors. The production layers run in virtual
 * time with one seed, so the counts depend neither on the machine nor on its load.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Suite } from "../../harness/Suite.js"
import type { Shape } from "./workloads.js"

const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`

const group = (
  name: string,
  operations: number,
  usual: Shape,
  variants: ReadonlyArray<readonly [name: string, Partial<Shape>]>
): Group => ({
  name,
  unit: "messages",
  basis: "value",
  operations,
  quickOperations: operations / 10,
  atMost: { warmups: 0, rounds: 1 },
  expected: String,
  settings: { ...usual },
  implementations: variants.map(([name, variant]) => ({
    name,
    role: "ours",
    version: versionOf("effect"),
    start: async () => {
      const { count } = await import("./workloads.js")
      return { run: (n) => count({ ...usual, ...variant }, n) }
    }
  }))
})

const replicas = [1, 3, 5, 7, 9].map((replicas) => [counted(replicas, "replica"), { replicas }] as const)

const puts: Shape = { operation: "put", replicas: 3, furtherHosts: 0, inFlight: 1, partitions: 64, ids: 1_000 }
const asks: Shape = { ...puts, operation: "ask", inFlight: 64 }

export const scaling: Suite = {
  name: "scaling",
  about: "how costs grow with nodes, partitions and actors, in virtual time",
  usesDisk: false,
  groups: [
    group("puts, one at a time", 200, puts, replicas),
    group("puts, 64 in flight", 3_200, { ...puts, inFlight: 64 }, replicas),
    group("asks by replicas", 1_280, asks, replicas),
    group(
      "asks by hosts",
      1_280,
      asks,
      [6, 24].map((furtherHosts) => [`3 replicas and ${furtherHosts} further hosts`, { furtherHosts }])
    ),
    group(
      "asks by partitions",
      3_200,
      asks,
      [4, 16, 64, 256, 1_024].map((partitions) => [counted(partitions, "partition"), { partitions }])
    ),
    group("asks by actors", 3_200, asks, [1, 100, 1_000, 10_000].map((ids) => [counted(ids, "actor"), { ids }]))
  ]
}
