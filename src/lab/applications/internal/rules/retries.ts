/** The rules for a reminder, a job's result or a strict send that has crashed, and runs again after other messages. */
import { maxRetries, minRetries } from "../../../../durable/actors/internal/reminders/retries.js"
import { placeOf } from "../tasks/perform.js"
import type { StepEnd, StepInput } from "../tasks/Task.js"
import type { Scheduled, Source } from "./cells.js"
import type { Move } from "./Move.js"
import { ownerOf, queueOf, senderOf, setQueue, stallOf } from "./tasks.js"

/** Returns the name of the reminder as which the message of a step waits for its next attempt, if it does. */
export const retriedBy = ({ crash, reminders }: StepEnd): string | undefined =>
  crash === undefined ? undefined : Object.keys(reminders).find((name) => reminders[name]!.failures !== undefined)

/**
 * Returns the reminder that the task `name` leaves for its next attempt. A retry that fails without an effect leaves no trace,
 * and the runs in which it comes later cover what may follow it. So it stands for all retries but the last.
 */
export const afterFailure = (move: Move, name: string, reminder: Scheduled): Scheduled => {
  const task = move.get("task", name)!
  const { hasEffect, identity, input } = task
  const { failures = 1, repeat } = reminder
  if (failures > 1 && failures < maxRetries && hasEffect !== true) {
    move.note("time", ownerOf(task), "will try it once more, after further attempts that fail alike")
    return { ...reminder, identity, failures: maxRetries }
  }
  if (repeat !== undefined && failures >= minRetries && failures < maxRetries) {
    move.runner.findings.unexplored.add(
      `${placeOf(input)} fails ${failures} times after it has had an effect, and only the time decides whether its ` +
        "repeated reminder tries again. Let the handler catch the failure, or give the type a supervision"
    )
    return move.end("cut")
  }
  move.note("time", ownerOf(task), "will try it again later")
  return { ...reminder, identity }
}

/** Ends the attempt of a strict send without a commit. It holds back its queue, and its actor is free for all others. */
export const postpone = (move: Move, name: string, { crash, isPassedOn }: StepEnd): void => {
  const { identity, input, source } = move.get("task", name)!
  if (input._tag !== "Step" || source?._tag !== "Send") throw new Error("only a send is postponed")
  const [first, ...rest] = queueOf(move, source.from, input.actor)
  move.events.push({ _tag: "End", task: name })
  move.note("time", input.actor, "has strict order, and will try it again later")
  // a stalled host may be further ahead in the queue, and its failover takes it back
  if (stallOf(move, input.actor) === undefined) {
    setQueue(move, source.from, input.actor, [{ ...first!, identity, hasFailed: true }, ...rest])
  }
  if (!isPassedOn) move.report("crashes", `${placeOf(input)} crashes: ${crash}`)
  move.set("task", name, undefined)
}

/** A dead letter of a strict type holds back its sender until an operator decides, which the model lacks. */
export const requireNoHold = (move: Move, input: StepInput, source: Source): void => {
  const { allow, types } = move.application
  const { isStrict } = types.get(input.actor.type)!.type
  const isFromActor = typeof senderOf(source) === "object" && !(source._tag === "Send" && source.send.isResult === true)
  if (!isStrict || !isFromActor || !allow.includes("dead letters")) return
  move.runner.findings.unexplored.add(
    `${
      placeOf(input)
    } becomes a dead letter, which holds back its sender until an operator decides, because its type ` +
      "has strict order. Let the handler answer with a send instead of a failure, or declare `order: \"relaxed\"`"
  )
  move.end("cut")
}
