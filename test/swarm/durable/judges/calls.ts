/**
 * The laws of calls. A call takes effect at most once, and not at all if it was declined. The calls with one key have
 * one outcome within `keyLifetime`.
 */
import type { Call, Calls } from "../Calls.js"
import type { Finding } from "../Finding.js"
import type { History } from "../joints/History.js"
import { describe, type Plan, type Step } from "../joints/Plan.js"
import type { Replay } from "../joints/Replay.js"
import type { Plans } from "../Plans.js"
import { day } from "../Setting.js"

interface Evidence {
  readonly calls: Calls
  readonly history: History
  readonly plans: Plans
}

export function* judgeCalls(evidence: Evidence, replay: Replay, keyLifetime: number): Iterable<Finding> {
  const { all } = evidence.calls
  for (const plan of new Set(all.map((call) => call.plan))) {
    const calls = all.filter((call) => call.plan === plan)
    const committed = replay.successesOf(plan)
    const most = calls.filter(({ outcome }) => outcome === "taken" || outcome === "unknown").length
    if (committed.length > most) {
      const law = most === 0 ? "a declined call has no effect" : "at most once"
      yield [law, `${describe(plan)} has the steps ${idsOf(committed)}`]
    }
  }
  for (const key of new Set(all.flatMap((call) => call.key ?? []))) {
    yield* judgeKey(evidence, replay, key, all.filter((call) => call.key === key), keyLifetime)
  }
}

/** Yields the calls that have succeeded, and whose messages have not been executed. */
export function* missingCalls({ calls, history }: Evidence, replay: Replay): Iterable<Finding> {
  for (const { outcome, plan } of calls.all) {
    if (outcome !== "taken" || replay.successesOf(plan).length > 0) continue
    // a `tell` also succeeds if its key has the failure of an earlier `ask`
    const hasFailed = plan.mishap?.kind === "failure" && !history.isDead(plan)
    if (!hasFailed) yield ["exactly once", `${describe(plan)} was accepted, and has no step`]
  }
}

const idsOf = (steps: ReadonlyArray<Step>): string => steps.map(({ id }) => id).join(", ")

function* judgeKey(
  { history, plans: { jobs } }: Evidence,
  replay: Replay,
  key: string,
  calls: ReadonlyArray<Call>,
  keyLifetime: number
): Iterable<Finding> {
  const plans = [...new Set(calls.map(({ plan }) => plan))]
  if (hasRepeatedAncestor(replay, plans[0]!)) return
  const lifetime = Math.max(keyLifetime, jobs.makes(plans[0]!) ? day : 0)
  // `once` keeps no call that has changed nothing
  const failures = calls.flatMap(({ failure, outcome, plan }) =>
    outcome === "failure" && plan.way !== "nested" && failure ? failure : []
  )
  const outcomes = [...new Set([...plans.flatMap((plan) => replay.successesOf(plan)), ...failures])]
    .sort((a, b) => a.id - b.id)
  // a dead letter has used its key before it is executed
  const isResent = plans.some((plan) => history.isDead(plan))
  for (const [i, { beganAt }] of outcomes.entries()) {
    if (i === 0 || beganAt - (isResent ? calls[0]!.startedAt : outcomes[i - 1]!.beganAt) >= lifetime) continue
    yield ["a key has one outcome", `"${key}" of ${describe(plans[0]!)} has the steps ${idsOf(outcomes)}`]
  }
}

/** A plan whose key has expired may run twice, and then makes each of its calls twice. */
const hasRepeatedAncestor = (replay: Replay, { parent }: Plan): boolean =>
  parent !== undefined && (replay.successesOf(parent).length > 1 || hasRepeatedAncestor(replay, parent))
