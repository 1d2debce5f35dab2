/** Cases of durable actors on this version and on an earlier one, which take turns. */
import { baselineName, besideBaseline } from "../../harness/Baseline.js"
import { named } from "../../harness/Published.js"
import type { Group, Suite } from "../../harness/Suite.js"
import { durable } from "../durable/index.js"

const caseOf = (name: string): Group => named(durable.groups, name, "the suite durable")

const inTurns = (name: string, turns: number, operationsOfTurn: number): Group => ({
  ...caseOf(name),
  turns,
  operations: turns * operationsOfTurn
})

const usual: ReadonlyArray<Group> = [
  inTurns("queue items in PostgreSQL", 2, 640),
  inTurns("queue items with ids in PostgreSQL", 2, 640),
  inTurns("workflows in PostgreSQL", 3, 3_200),
  inTurns("PostgreSQL, plain asks", 4, 1_500),
  inTurns("purchases with a fee wallet in PostgreSQL", 3, 400)
]

const { pace, ...latency } = caseOf("latency at half of Restate's capacity")

const onRequest: ReadonlyArray<Group> = [
  caseOf("1,000 ids, 64 in flight"),
  caseOf("one at a time"),
  { ...latency, name: "latency at a low rate", operations: 1_000, quickOperations: 100 },
  { ...latency, name: "latency at half of the baseline's capacity", pace: { ...pace!, implementation: baselineName } },
  caseOf("PostgreSQL, spread accounts"),
  caseOf("purchases on disk"),
  caseOf("purchases in PostgreSQL on three hosts"),
  caseOf("workflows on disk")
]

export const baseline: Suite = {
  name: "baseline",
  about: "durable actors beside the version of Synod that BENCH_BASELINE names",
  usesDisk: true,
  isOnRequest: true,
  groups: [...usual, ...onRequest.map((group) => ({ ...group, isOnRequest: true }))]
    .map((group) => besideBaseline("baseline", group, "peer"))
}
