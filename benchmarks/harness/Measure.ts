/**
 * Runs the implementations in turns: ours, peer, floor, ours, peer, floor ... The warm-ups come first, in the same
 * order. Each implementation has its own process.
 */
import type { Measured, Session } from "./Session.js"
import type { Group, Implementation } from "./Suite.js"

export interface Plan {
  readonly warmups: number
  readonly rounds: number
  readonly quick: boolean
  /** The number of operations in a round. Defaults to that of each group. */
  readonly operations?: number | undefined
}

/** All counted rounds of one implementation. */
export interface Outcome {
  readonly implementation: Implementation
  readonly operations: number
  readonly rounds: ReadonlyArray<Measured>
  /** The result of each round, in the unit of the group. */
  readonly values: ReadonlyArray<number>
}

/** A round gave a wrong result: messages were lost, duplicated or reordered, or the round ended too early. */
export class Mismatch extends Error {
  override readonly name = "Mismatch"
}

const valueOf = (group: Group, round: Measured): number => {
  if (group.basis === "value") return round.value ?? Number.NaN
  return round.operations / (group.basis === "cpu" ? round.cpuSeconds : round.wallSeconds)
}

/** The warm-ups and rounds of a group, which may allow fewer than the plan has. */
export const roundsOf = ({ atMost }: Group, { rounds, warmups }: Plan): Pick<Plan, "rounds" | "warmups"> => ({
  warmups: Math.min(warmups, atMost?.warmups ?? warmups),
  rounds: Math.min(rounds, atMost?.rounds ?? rounds)
})

export const operationsOf = (group: Group, implementation: Implementation, { operations, quick }: Plan): number =>
  Math.max(
    1,
    Math.round((operations ?? (quick ? group.quickOperations : group.operations)) * (implementation.share ?? 1))
  )

const verify = (group: Group, implementation: Implementation, n: number, round: Measured): void => {
  const where = `${group.name}, ${implementation.name}`
  if (round.operations !== n) throw new Mismatch(`${where}: ${round.operations} operations of ${n}`)
  const expected = group.expected(n)
  if (round.checksum !== expected) {
    throw new Mismatch(`${where}: the result is ${round.checksum}, it must be ${expected}`)
  }
  const value = valueOf(group, round)
  if (!Number.isFinite(value) || value < 0 || (value === 0 && group.basis !== "value")) {
    throw new Mismatch(`${where}: a round of ${n} operations was too short to measure, or reported nothing`)
  }
}

/** The operations of one turn. Those of all turns add up to `n`. */
const partOf = (n: number, turn: number, turns: number): number => Math.floor((n + turn) / turns)

const joined = (earlier: Measured | undefined, turn: Measured): Measured =>
  earlier === undefined ? turn : {
    ...turn,
    operations: earlier.operations + turn.operations,
    wallSeconds: earlier.wallSeconds + turn.wallSeconds,
    cpuSeconds: earlier.cpuSeconds + turn.cpuSeconds
  }

/** Starts all implementations, runs them in turns, and always stops them at the end. */
export const measure = async (
  group: Group,
  implementations: ReadonlyArray<Implementation>,
  plan: Plan,
  open: (implementation: Implementation) => Promise<Session>,
  onRound: (round: number) => void = () => {}
): Promise<ReadonlyArray<Outcome>> => {
  const opened: Array<{ implementation: Implementation; session: Session; rounds: Array<Measured> }> = []
  try {
    for (const implementation of implementations) {
      opened.push({ implementation, session: await open(implementation), rounds: [] })
    }
    const { rounds, warmups } = roundsOf(group, plan)
    const turns = plan.quick ? 1 : group.turns ?? 1
    for (let round = -warmups; round < rounds; round++) {
      for (let turn = 0; turn < turns; turn++) {
        for (const { implementation, rounds, session } of opened) {
          const n = partOf(operationsOf(group, implementation, plan), turn, turns)
          if (n === 0) continue
          const measured = await session.run(n)
          verify(group, implementation, n, measured)
          if (round >= 0) rounds[round] = joined(rounds[round], measured)
        }
      }
      onRound(round)
    }
    return opened.map(({ implementation, rounds }) => ({
      implementation,
      operations: operationsOf(group, implementation, plan),
      rounds,
      values: rounds.map((round) => valueOf(group, round))
    }))
  } finally {
    await Promise.all(opened.map(({ session }) => session.stop()))
  }
}
