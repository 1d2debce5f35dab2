/**
 * Raft in the simulator, observed from the moment when the faults end, which is GST.
 *
 * @since 0.1.0
 */
import type { FaultPlan } from "../../simulation/Faults.js"
import { none } from "../../simulation/Faults.js"
import type { Obligation, Scenario } from "../../simulation/Scenario.js"
import { run } from "../../simulation/Simulation.js"
import type { Vocabulary } from "../scenarios/RaftKeyValue.js"
import { make } from "../scenarios/RaftKeyValue.js"
import type { Measurement } from "./Witness.js"

const seeds = 20

/** The interval at which the simulator checks what must happen, in virtual milliseconds. */
const beat = 20

/** Counts for how many intervals each requirement was not met, and what was answered when the faults ended. */
const watched = (scenario: Scenario<Vocabulary>, seen: { [property: string]: number }): Scenario<Vocabulary> => ({
  ...scenario,
  session: () => {
    const session = scenario.session()
    return {
      ...session,
      onHeal: () => {
        seen["answered"] = session.operations()
        session.onHeal?.()
      },
      eventually: (session.eventually ?? []).map((of): Obligation<Vocabulary> => ({
        ...of,
        missing: (members) => {
          seen[of.property] = (seen[of.property] ?? 0) + beat
          return of.missing(members)
        }
      }))
    }
  }
})

/** Returns one line for each seed. */
const watch = (plan: Partial<FaultPlan>): ReadonlyArray<Measurement & Line> =>
  Array.from({ length: seeds }, (_, i) => {
    const seed = i + 1
    const seen: { [property: string]: number } = {}
    const report = run(watched(make({ nodes: 3 }), seen), {
      seed,
      faults: "all",
      plan: { ...none, ...plan },
      duration: 3_000,
      calm: 10_000
    })
    return {
      seed,
      answeredBefore: seen["answered"] ?? 0,
      leaderMillis: seen["LeaderAfterHeal"] ?? Number.POSITIVE_INFINITY,
      answeredMillis: seen["AnsweredAfterHeal"] ?? Number.POSITIVE_INFINITY,
      violations: report.violations.length
    }
  })

interface Line {
  readonly answeredBefore: number
  readonly leaderMillis: number
  readonly answeredMillis: number
  readonly violations: number
}

const sum = (values: ReadonlyArray<number>): number => values.reduce((a, b) => a + b, 0)

/**
 * Returns the time after GST until all clients were served, with every kind of fault except slow links before it,
 * because messages from before GST must arrive within delta of it.
 *
 * @since 0.1.0
 * @category measuring
 */
export const afterStability = (): {
  readonly leaderMillis: number
  readonly medianMillis: number
  readonly longestMillis: number
  readonly violations: number
  readonly table: ReadonlyArray<Measurement>
} => {
  const table = watch({ drop: 0.2, duplicate: 0.05, reorder: 0.05, partition: 0.5, crash: 0.3, killLeader: 0.3 })
  const answered = table.map(({ answeredMillis }) => answeredMillis).toSorted((a, b) => a - b)
  return {
    leaderMillis: Math.max(...table.map(({ leaderMillis }) => leaderMillis)),
    medianMillis: answered[seeds / 2]!,
    longestMillis: answered.at(-1)!,
    violations: sum(table.map(({ violations }) => violations)),
    table
  }
}

/**
 * Returns what was answered before GST if the adversary loses every message.
 *
 * @since 0.1.0
 * @category measuring
 */
export const beforeStability = (): {
  readonly answered: number
  readonly violations: number
  readonly table: ReadonlyArray<Measurement>
} => {
  const table = watch({ drop: 1 })
  return {
    answered: sum(table.map(({ answeredBefore }) => answeredBefore)),
    violations: sum(table.map(({ violations }) => violations)),
    table
  }
}
