/** The claims of the model of transactions. They judge what the store holds and what the callers were told. */
import type { Property } from "../../src/lab/model/ActionModel.js"
import { accountIn, actors, type Call, mailboxOf, places, type Setup, type System } from "./TransactionsSystem.js"

/** Returns the ids of the attempts and asks whose writes to an actor are in the store. */
const logOf = ({ placeOf }: Setup, system: System, actor: string): ReadonlyArray<string> =>
  accountIn(system[placeOf(actor)].stored, actor).log

const lockOf = ({ placeOf }: Setup, system: System, actor: string) =>
  system[placeOf(actor)].stored.notes.locks.get(actor)

const writtenBy = ({ parts }: Call): ReadonlyArray<string> =>
  parts.flatMap(({ actor, amount }) => amount === null ? [] : [actor])

const isAudit = (call: Call): boolean => call.kind !== "ask" && writtenBy(call).length === 0

const outcomesOf = ({ calls }: Setup, { callers }: System) =>
  callers.flatMap(({ outcomes }, i) => outcomes.map((outcome) => ({ ...outcome, call: calls[i]! })))

/** An actor that lacks its part still holds it as a draft, where nobody can read around it. */
const isAtomic = (setup: Setup, system: System): boolean =>
  actors.flatMap((actor) => logOf(setup, system, actor)).every((id) =>
    writtenBy(setup.calls.find(({ key }) => key === id[0])!).every((actor) =>
      (lockOf(setup, system, actor)?.draft.log ?? logOf(setup, system, actor)).includes(id)
    )
  )

const isTrue = (setup: Setup, system: System): boolean =>
  outcomesOf(setup, system).every(({ call, id, result }) => {
    const written = writtenBy(call)
    return written.every((actor) => logOf(setup, system, actor).includes(id) === (result._tag === "Committed")) &&
      (result._tag === "Aborted" || result.hasWrites === written.length > 0)
  })

export type Edge = readonly [earlier: string, later: string]

export const hasCycle = (edges: ReadonlyArray<Edge>): boolean => {
  const rest = edges.filter(([earlier]) => edges.some(([, later]) => later === earlier))
  return rest.length > 0 && (rest.length === edges.length || hasCycle(rest))
}

/**
 * Each actor orders its writes. An answer puts its call behind the writes that it shows, and before all others. A call also follows
 * those that were answered before it began. One order explains all this unless these constraints form a cycle.
 */
const isStrictlySerializable = (setup: Setup, system: System): boolean => {
  const edges: Array<Edge> = actors.flatMap((actor) => {
    const log = logOf(setup, system, actor)
    return log.slice(1).map((id, i) => [log[i]!, id] as const)
  })
  for (const { call, id, result } of outcomesOf(setup, system)) {
    if (result._tag === "Aborted") continue
    // a repeated call may be told an old result, so the first call of a key counts
    const { after } = system.callers[setup.calls.findIndex(({ key }) => key === call.key)]!
    for (const earlier of after!) edges.push([earlier, id])
    for (const { actor, position } of call.parts) {
      const [seen, log] = [result.answers[position]!.log, logOf(setup, system, actor)]
      if (seen.some((earlier, i) => earlier !== log[i])) return false
      for (const earlier of seen) edges.push([earlier, id])
      for (const later of log.slice(seen.length)) if (later !== id) edges.push([id, later])
    }
  }
  return !hasCycle(edges)
}

const hasEnded = (system: System): boolean =>
  system.sends.size === 0 && system.callers.every(({ outcomes }) => outcomes.length > 0) &&
  places.every((place) => {
    const { announcements, steps, stored: { notes: { locks, records, verdicts } } } = system[place]
    return announcements.size + steps.length + locks.size + records.size + verdicts.size === 0
  })

export const claimsOf = (setup: Setup): ReadonlyArray<Property<System>> => [
  { name: "all parts take effect, or none", kind: "always", holds: (system) => isAtomic(setup, system) },
  {
    name: "a key takes effect once, and a call is answered once",
    kind: "always",
    holds: (system) =>
      system.callers.every(({ outcomes }) => outcomes.length <= 1) && actors.every((actor) => {
        const log = logOf(setup, system, actor)
        return new Set(log.map((id) => id[0])).size === log.length
      })
  },
  { name: "the store agrees with each answer", kind: "always", holds: (system) => isTrue(setup, system) },
  {
    name: "an audit sees the exact sum",
    kind: "always",
    reads: ["callers"],
    holds: (system) =>
      outcomesOf(setup, system).every(({ call, result }) =>
        !isAudit(call) || result._tag === "Aborted" ||
        result.answers.reduce((sum, { balance }) => sum + balance, 0) === 0
      )
  },
  {
    name: "transactions and asks are strictly serializable",
    kind: "always",
    holds: (system) => isStrictlySerializable(setup, system)
  },
  { name: "each call is answered, and no lock, record or verdict remains", kind: "eventuallyAlways", holds: hasEnded }
]

/** The situations that the claims are about. Each is demanded only if the workload and the faults allow it. */
export const witnessesOf = (
  setup: Setup,
  { copies, expulsions, failures, timeouts }: Readonly<
    Record<"copies" | "expulsions" | "failures" | "timeouts", number>
  >
): ReadonlyArray<Property<System>> => {
  const { calls, placeOf } = setup
  const keys = calls.flatMap(({ key, kind }) => kind === "ask" ? [] : [key])
  const [hasRivals, hasRepetition] = [new Set(keys).size > 1, new Set(keys).size < keys.length]
  const witness = (name: string, isPossible: boolean, holds: (system: System) => boolean) =>
    isPossible ? [{ name, kind: "sometimes", holds } as const] : []
  const successesOf = (system: System) =>
    outcomesOf(setup, system).flatMap(({ call, id, result }) => result._tag === "Aborted" ? [] : [{ call, id, result }])
  return [
    ...witness("all calls succeed", true, (system) => successesOf(system).length === calls.length),
    ...witness(
      "a part waits for a lock",
      hasRivals,
      (system) =>
        actors.some((actor) => lockOf(setup, system, actor) !== undefined && mailboxOf(setup, system, actor).length > 0)
    ),
    ...witness(
      "a call begins after an answer",
      calls.length > 1 && !hasRepetition,
      (system) => system.callers.some(({ after, outcomes }) => outcomes.length > 0 && after!.length > 0)
    ),
    ...witness(
      "an audit sees a transfer",
      calls.some(isAudit),
      (system) =>
        successesOf(system).some(({ call, result }) =>
          isAudit(call) && result.answers.some(({ balance }) => balance < 0)
        )
    ),
    ...witness(
      "two calls wait for one attempt",
      hasRepetition,
      ({ home }) => home.waiting.length > home.stored.notes.records.size && home.steps.length === 0
    ),
    ...witness(
      "an attempt aborts while it has a lock",
      timeouts + failures > 0,
      (system) =>
        places.some((place) =>
          [...system[place].stored.notes.verdicts].some(([, one]) =>
            one.result._tag === "Aborted" && one.locked.length > 0
          )
        )
    ),
    ...witness(
      "a second attempt commits",
      timeouts > 0 && (hasRepetition || calls.some(({ kind }) => kind === "started")),
      (system) => successesOf(system).some(({ id }) => id.endsWith("2"))
    ),
    ...witness(
      "a late Settle meets the lock of another attempt",
      hasRivals && copies > 0,
      (system) =>
        system.late.some((late) => late._tag === "Settle" && (lockOf(setup, system, late.actor) ?? late).id !== late.id)
    ),
    ...witness(
      "a former owner does not know of a lock",
      expulsions > 0,
      (system) =>
        actors.some((actor) =>
          lockOf(setup, system, actor) !== undefined && system[placeOf(actor)].former?.locks.size === 0
        )
    )
  ]
}
