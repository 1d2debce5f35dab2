/** Jobs that pass the tokens of a model to their actors. `--case tokens` selects both cases. */
import { versionOf } from "../../../harness/Checkout.js"
import type { Group, Implementation, Role } from "../../../harness/Suite.js"
import { maxRunningJobs, tokensPerSecond } from "./pace.js"

const way = (name: string, role: Role, kind: "stream" | "calls", answers: number): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  start: async () => (await import("./workload.js")).streaming(kind, answers)
})

const tokensOf = (answers: number): Group => ({
  name: `tokens of ${answers} answers`,
  unit: "CPU µs for each token",
  basis: "value",
  operations: 150 * answers,
  quickOperations: 10 * answers,
  moreIsBetter: ["tokens a second"],
  expected: String,
  settings: { "tokens a second in an answer": tokensPerSecond, maxRunningJobs },
  implementations: [way("a Stream", "ours", "stream", answers), way("a call for each token", "floor", "calls", answers)]
})

export const tokenGroups: ReadonlyArray<Group> = [tokensOf(10), tokensOf(100)]
