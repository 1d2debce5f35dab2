/** Cases of other suites on this version and on an earlier one, which take turns. */
import { baselineName, besideBaseline } from "../../harness/Baseline.js"
import { named } from "../../harness/Published.js"
import type { Group, Suite } from "../../harness/Suite.js"
import { actor } from "../actor/index.js"
import { durable } from "../durable/index.js"
import { lock } from "../lock/index.js"
import { replicated } from "../replicated/index.js"

const cases = [actor, durable, replicated, lock].flatMap(({ groups }) => groups)

const caseOf = (name: string): Group => named(cases, name, "the list of cases")

const inTurns = (name: string, turns: number, operationsOfTurn: number): Group => ({
  ...caseOf(name),
  turns,
  operations: turns * operationsOfTurn
})

const usual: ReadonlyArray<Group> = [
  inTurns("ask from a fiber", 4, 150_000),
  inTurns("effectful ring", 4, 1_000_000),
  inTurns("16 names, 16 callers", 3, 2_000),
  caseOf("put, 256 in flight"),
  inTurns("tasks by call in PostgreSQL", 2, 640),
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
  about: "actors, locks, puts and durable actors beside the version of Synod that BENCH_BASELINE names",
  usesDisk: true,
  isOnRequest: true,
  groups: [...usual, ...onRequest.map((group) => ({ ...group, isOnRequest: true }))]
    .map((group) => besideBaseline("baseline", group, "peer"))
}
