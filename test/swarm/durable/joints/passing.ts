/**
 * The model of the order between two actors, and of which messages have passed a dead letter. A sender's messages are its sends,
 * and the calls and transactions of its handlers and jobs.
 */
import type { DeadLetter } from "../../../../src/durable/actors/DurableActors.js"
import type { Finding } from "../Finding.js"
import type { Run } from "./Feature.js"
import { describe, type Plan, type Step } from "./Plan.js"
import type { Replay, Window } from "./Replay.js"

/** A listing names this many of the messages that have passed a dead letter. */
const maxPassedBy = 10

const isCall = ({ way }: Plan): boolean => way === "nested" || way === "part"

const senderOf = (plan: Plan): string | undefined =>
  plan.way === "send" || isCall(plan) ? plan.parent?.actor : undefined

const isOfPair = (plan: Plan, other: Plan): boolean => other.actor === plan.actor && senderOf(other) === senderOf(plan)

/** Compares two sends by the steps that have made them. The plans of one step are numbered in the order of its actions. */
const isSentLater = (send: Step, other: Step): boolean => (send.cause - other.cause || send.plan.id - other.plan.id) > 0

/** The first run of the step that makes a call. For the call of a job, this is the step that has started the job. */
const askerOf = ({ history }: Run, call: Plan): Step => history.runsOf(call.parent!)[0]!

/** Returns the committed steps of the messages that must follow a send. A call overtakes the sends of its own step. */
const followersOf = (run: Run, send: Step, replay: Replay): ReadonlyArray<Step> =>
  replay.stepsAt(send.plan.actor).filter((step) =>
    isOfPair(send.plan, step.plan) &&
    (step.plan.way === "send" ? isSentLater(step, send) : askerOf(run, step.plan).id > send.cause)
  )

/**
 * Returns all runs of handlers that can have passed the dead letter of a send, committed or not. That includes each call after
 * the first attempt of the send, because a handler may repeat a call much later.
 */
const rivalsOf = ({ history: { steps } }: Run, plan: Plan): ReadonlyArray<Step> => {
  // a restore can make a step send the same plan again
  const attempts = steps.filter((step) => step.plan === plan)
  return steps.filter((step) =>
    isOfPair(plan, step.plan) && step.plan !== plan &&
    attempts.some((own) => step.id > own.id && (isCall(step.plan) || isSentLater(step, own)))
  )
}

/** Whether a step with the plan `other` cancels or replaces a reminder, or the job behind a result. */
const withdraws = (other: Plan, plan: Plan): boolean =>
  other !== plan && other.actor === plan.actor && plan.scheduledAs !== undefined &&
  ((plan.way === "reminder" && other.deletes) || other.actions.some((one) => one.withdraws === plan.scheduledAs!.name))

/** Returns all runs of handlers that can have withdrawn a reminder or a result. The result of a job with the same name can too. */
export const withdrawersOf = (run: Run, plan: Plan): ReadonlyArray<Step> => {
  if (plan.scheduledAs === undefined) return []
  const [since, { name }] = [askerOf(run, plan).id, plan.scheduledAs]
  const isNamesake = (other: Plan) =>
    other !== plan && other.way === "job" && other.actor === plan.actor && other.scheduledAs?.name === name
  return run.history.steps.filter(({ id, plan: other }) => id >= since && (withdraws(other, plan) || isNamesake(other)))
}

const crashesOf = ({ history }: Run, plan: Plan, last: number): ReadonlyArray<Step> =>
  history.steps.filter((step) => step.plan === plan && step.id <= last && step.outcome === "crash")

/** Returns the committed steps that have withdrawn a reminder or a result after one of its crashes, up to the step `last`. */
const withdrawalsAfter = (crash: Step | undefined, replay: Replay, last: number): ReadonlyArray<Step> =>
  crash === undefined
    ? []
    : replay.stepsAt(crash.plan.actor).filter(({ id, outcome, plan }) =>
      id > crash.id && id <= last && outcome === "success" && withdraws(plan, crash.plan)
    )

/** A reminder or a result that was withdrawn after a crash runs only if the operator has forced the retry of its dead letter. */
export const judgeWithdrawals = (run: Run, replay: Replay): Iterable<Finding> =>
  replay.steps.flatMap(({ id, plan }): ReadonlyArray<Finding> => {
    if (plan.scheduledAs === undefined || !plan.mayDie) return []
    const { design, history } = run
    const crashes = crashesOf(run, plan, id)
    const letters = history.deadLetters.filter((letter) => letter.plan === plan && !letter.isJob)
    if (letters.length > 0) {
      const isPassed = withdrawalsAfter(crashes.at(-1), replay, id).length > 0
      const isForced = letters.some((letter) => letter.isForced)
      return isPassed && !isForced ? [["a withdrawn dead letter needs force", describe(plan)]] : []
    }
    // a result stays in the outbox, where nothing removes it, if the step that sets it aside is lost or refused
    const wasRemoved = design.attempts === 5 && !design.isStrict && !history.has("full store") &&
      crashes.some((crash) =>
        withdrawalsAfter(crash, replay, id).some(({ activation }) => activation === crash.activation)
      )
    return wasRemoved ? [["a withdrawal ends the retries", describe(plan)]] : []
  })

/** No message passes an earlier send of its sender, unless the operator has forced the retry of that send. */
export const judgeOrder = (
  run: Run,
  replay: Replay,
  isOrdered: (plan: Plan) => boolean = () => true
): Iterable<Finding> =>
  replay.steps.flatMap((send): ReadonlyArray<Finding> => {
    const letters = run.history.deadLetters.filter(({ plan }) => plan === send.plan)
    if (send.plan.way !== "send" || letters.some(({ isForced }) => isForced)) return []
    const early = followersOf(run, send, replay).find(({ id, plan }) => id < send.id && isOrdered(plan))
    if (early === undefined) return []
    const law = letters.length > 0
      ? "a retry without force keeps the order"
      : early.plan.way === "send"
      ? "sends keep their order"
      : "a call follows earlier sends"
    return [[law, `${describe(early.plan)} has passed plan ${send.plan.id}`]]
  })

export const judgeDiscards = ({ history }: Run, replay: Replay): Iterable<Finding> =>
  history.deadLetters.flatMap(({ isDiscarded, plan }): ReadonlyArray<Finding> =>
    isDiscarded && replay.stepOf(plan) !== undefined ? [["a discarded message never arrives", describe(plan)]] : []
  )

export const haveOneSender = (one: DeadLetter, other: DeadLetter): boolean =>
  one.sender !== undefined && one.sender.id === other.sender?.id && one.id === other.id

/** A listing has the dead letters of one sender in the order of their sends, however often they have failed. */
export const judgePlaces = ({ stage }: Run, letters: ReadonlyArray<DeadLetter>): void => {
  const messageOf = ({ json = "{}" }: DeadLetter): { cause: number; plan: number } => JSON.parse(json)
  for (const [i, letter] of letters.entries()) {
    for (const next of letters.slice(i + 1).filter((other) => haveOneSender(letter, other))) {
      const [one, other] = [messageOf(letter), messageOf(next)]
      if ((one.cause - other.cause || one.plan - other.plan) <= 0) continue
      stage.violation("dead letters keep their order", `plan ${one.plan} is listed before plan ${other.plan}`)
    }
  }
}

/** A listing has the sender of a dead letter, and counts the messages that have passed it. */
export const judgeListing = (
  run: Run,
  plan: Plan,
  { needsForce, passedBy, sender }: DeadLetter,
  replay: Replay,
  window: Window
): Iterable<Finding> => {
  const send = plan.way === "send" ? replay.stepOf(plan) : undefined
  const provenUpTo = replay.during(plan.actor, window)[0]?.id ?? 0
  const certain = send === undefined ? [] : followersOf(run, send, replay).filter(({ id }) => id <= provenUpTo)
  const withdrawals = withdrawalsAfter(crashesOf(run, plan, window.last).at(-1), replay, provenUpTo)
  const rivals = plan.way !== "send" ? withdrawersOf(run, plan) : run.design.isStrict ? [] : rivalsOf(run, plan)
  const possible = rivals.filter(({ id, outcome }) => id <= window.last && outcome !== "crash")
  const [least, most] = [
    Math.min(maxPassedBy, certain.length + withdrawals.length),
    Math.min(maxPassedBy, possible.length)
  ]
  const { length } = passedBy
  if (sender?.id === senderOf(plan) && length >= least && length <= most && needsForce === (length > 0)) return []
  const found = JSON.stringify({ sender, passedBy, needsForce })
  return [["a listing says what has passed a dead letter", `${describe(plan)} has ${found}; ${least} to ${most} have`]]
}

/**
 * A retry is refused only if a later message has passed the dead letter, or is about to. The history cannot tell when a message
 * has reached the head of a mailbox, so each one counts that had been sent when step `last` had begun.
 */
export const judgeRefusal = (run: Run, plan: Plan, message: string, last: number): Iterable<Finding> => {
  const sentAt = (step: Step) => step.plan.way === "send" ? step.cause : askerOf(run, step.plan).id
  const mayBePassed = plan.way === "send"
    ? !run.design.isStrict && rivalsOf(run, plan).some((step) => sentAt(step) <= last)
    : withdrawersOf(run, plan).some(({ id }) => id <= last)
  if (!mayBePassed) {
    return [["a dead letter that nothing has passed needs no force", `${describe(plan)}: ${message}`]]
  }
  return /Perform.*Perform/.test(message) ? [] : [["a refusal names the later messages", message]]
}
