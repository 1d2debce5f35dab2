/** The operator who repairs the cause of each dead letter, and sends it again or discards it. It uses `force` only after a refusal. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import { together } from "../../workloads/callers.js"
import type { Run } from "./Feature.js"
import type { History, Letter } from "./History.js"
import { haveOneSender, judgeListing, judgePlaces, judgeRefusal, withdrawersOf } from "./passing.js"
import { describe, type Plan } from "./Plan.js"
import { caller } from "./setting.js"

/** Returns no dead letters if the node fails, or if the store fails in the first listing and in all `repeats`. */
const list = (run: Run, repeats = 0) =>
  Effect.gen(function*() {
    const judge = run.history.look()
    const listing = Effect.retry(Stream.runCollect(DurableActors.deadLetters), { times: repeats })
    const all = Effect.orElseSucceed(listing, () => [])
    // the feature `workflows` judges those of dropped signals and interrupted activities, which no retry removes
    const letters = [...Option.getOrElse(yield* run.fleet.at(caller, () => all), () => [])]
      .filter(({ tag }) => tag !== "Dropped" && tag !== "CutOff")
    judgePlaces(run, letters)
    return { judge, letters }
  })

/** Longer than all attempts of a send that keeps crashing. */
const failureMillis = 1_000

const retryAll = (
  run: Run,
  isChosen: (letter: DurableActors.DeadLetter) => boolean,
  repeats = 0
): Effect.Effect<unknown> =>
  Effect.gen(function*() {
    let { judge, letters } = yield* list(run, repeats)
    // the first of several letters of a sender fails again while the others stay, so that it could lose its place among them
    const first = letters.find((one, i) => letters.slice(i + 1).some((other) => haveOneSender(one, other)))
    if (first !== undefined && isChosen(first) && run.stage.draws.chance(0.6)) {
      run.stage.count("a dead letter is retried before others of its sender")
      yield* retry(run, first, judge, 1)
      ;({ judge, letters } = yield* Effect.delay(list(run), failureMillis))
    }
    yield* together(letters.filter(isChosen).map((letter) => retry(run, letter, judge, 0.25)))
  })

/** A dead letter that a failure of the store leaves in its place is found again by a later call. */
export const retryDeadLetters = (run: Run): Effect.Effect<unknown> =>
  retryAll(run, ({ sender }) => !run.design.isStrict || sender === undefined)

/** A listing in pages of one row has dozens of reads, so it rarely succeeds on a store that fails one read in seven. */
const strictRepeats = 50

/** With strict order, a dead letter holds back the calls of its sender, and thus a whole round. So it is retried during the round. */
export const watchStrictLetters = (run: Run): Effect.Effect<never> => {
  const look = Effect.suspend(() =>
    run.history.steps.some(({ plan }) => plan.way === "send" && plan.mayDie)
      ? retryAll(run, ({ sender }) => sender !== undefined, strictRepeats)
      : Effect.void
  )
  return Effect.forever(Effect.delay(look, 5 * run.design.tempo))
}

const judgeCause = (run: Run, plan: Plan, cause: string): void => {
  const { design, history, stage: { violation } } = run
  const crashes = history.steps.filter((step) => step.plan === plan && step.outcome === "crash").length
  const hasCrashed = cause.includes("a planted crash")
  const detail = `${describe(plan)} has crashed ${crashes} times: ${cause}`
  const isDeserved = cause.includes("its job has ended")
    ? plan.way === "job" && crashes > 0 && withdrawersOf(run, plan).length > 0
    : hasCrashed
    ? crashes >= design.attempts
    : plan.mayDie
  if (!isDeserved) violation("a dead letter is deserved", detail)
  if (hasCrashed && design.isStrict && (plan.way === "send" || plan.way === "job")) {
    violation("a strict message outlasts its crashes", detail)
  }
  // a run is much shorter than the ten minutes for which the default supervision retries these
  if (hasCrashed && design.attempts === 5 && (plan.way === "reminder" || plan.way === "job")) {
    violation("a short outage loses no timer", detail)
  }
}

/** `haste` is the probability that a failed send is retried before its cause is repaired. */
const retry = (run: Run, listed: DurableActors.DeadLetter, judge: ReturnType<History["look"]>, haste: number) =>
  Effect.gen(function*() {
    const { fleet, history, script, stage: { count, draws, tell, violation } } = run
    const { cause, json, key, tag } = listed
    const plan = script.plans[JSON.parse(json ?? "{}").plan]
    if (plan === undefined) return violation("a dead letter has its message", `${key} has ${json}`)
    judgeCause(run, plan, cause)
    judge((replay, window) => judgeListing(run, plan, listed, replay, window))
    const isNew = !history.isDead(plan)
    const isFailedSend = isNew && plan.way === "send" && !cause.includes("quarantined")
    // nothing could tell whether a backup that is being taken still has the dead letter
    const isBackingUp = history.episodes.some(({ kind, to }) => kind === "restore" && to === Infinity)
    const isDiscarded = history.isDiscarded(plan) || (isFailedSend && !isBackingUp && draws.chance(0.2))
    const letter: Letter = { plan, cause, isJob: tag !== "Perform", isDiscarded, isForced: false }
    history.deadLetters.push(letter)
    if (isDiscarded) {
      tell(`the operator discards the dead letter of plan ${plan.id}: ${cause}`)
      count("a dead letter is discarded")
      return yield* Effect.asVoid(fleet.at(caller, () => Effect.ignore(DurableActors.discard(key))))
    }
    // a send that fails again must keep its place and its record
    const isPremature = isFailedSend && draws.chance(haste)
    tell(`the operator sends the dead letter of plan ${plan.id} again${isPremature ? ", unrepaired" : ""}: ${cause}`)
    if (!isPremature) Object.assign(plan, { crashes: 0, isBroken: false })
    let resent = 0
    const one = fleet.at(
      caller,
      () => Effect.map(Effect.orElseSucceed(resend(run, letter, listed), () => false), (was) => resent += +was)
    )
    const resends = together(draws.chance(0.3) ? [one, one] : [one])
    yield* isNew && draws.chance(0.7) ? withWithdrawal(run, plan, resends) : resends
    if (resent > 1) violation("a dead letter is sent again once", describe(plan))
  })

/** Lets the actor cancel or replace a reminder or a job before the retry of its dead letter, during it, or soon after it. */
const withWithdrawal = (run: Run, { actor, scheduledAs }: Plan, resends: Effect.Effect<void>) => {
  if (scheduledAs === undefined) return resends
  const { clients, script, stage: { count, draws } } = run
  const plan = script.plain(actor, "ask")
  plan.actions.push(scheduledAs.withdrawal(plan))
  count("a dead letter is withdrawn")
  const call = clients.call(plan)
  return draws.pick<Effect.Effect<void>>([
    Effect.andThen(call, resends),
    together([resends, Effect.delay(call, draws.size(1, 40))]),
    Effect.andThen(resends, call)
  ])
}

const resend = (run: Run, letter: Letter, { key, needsForce }: DurableActors.DeadLetter) => {
  const { history, stage: { count, tell, violation } } = run
  const plain = Effect.tap(DurableActors.resend(key), (isResent) =>
    Effect.sync(() => {
      if (isResent && needsForce) violation("a passed dead letter needs force", describe(letter.plan))
      if (isResent && letter.plan.way === "send") count("a dead letter is retried in order")
    }))
  return Effect.catchIf(plain, (error) => error._tag === "Refused" && error.reason === "Unsupported", ({ message }) => {
    const last = history.clock
    tell(`the retry of plan ${letter.plan.id} is refused: ${message}`)
    count("a dead letter needs force")
    history.checks.push(() => judgeRefusal(run, letter.plan, message, last))
    letter.isForced = true
    return DurableActors.resend(key, { force: true })
  })
}

export const rareEvents = [
  "a dead letter is retried in order",
  "a dead letter is retried before others of its sender",
  "a dead letter needs force",
  "a dead letter is discarded",
  "a dead letter is withdrawn"
]
