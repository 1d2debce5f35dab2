/** Warns of a retry in a body that can never run its child or its queue item again, because each attempt gets the recorded failure. */
import * as Fibers from "../../../../edition/Fibers.js"
import { iterationOf, repetitionsOf } from "../../../../edition/Workflows.js"
import { isItem, keys, queuePrefix, workflowIn } from "../execution/data.js"
import { isSuccess } from "../exits.js"
import { patternOf } from "../metrics.js"
import type { Scene } from "./Run.js"

/** A node warns of at most this many retries, because their names may be made from data. */
const maxWarnings = 100

/** Returns the work under a key without the ids of one execution, and what would repeat it. */
const adviceOf = (key: string): { readonly work: string; readonly remedy: string } => {
  if (isItem(key)) {
    const queue = key.slice(keys.deferred(queuePrefix).length, key.lastIndexOf("/"))
    return { work: `an item of the queue ${JSON.stringify(queue)}`, remedy: "Put the retry into the worker's function" }
  }
  return {
    work: `the child workflow ${workflowIn(key.slice(keys.child("").length))}`,
    remedy: "Retry inside the child, or use Activity.retry and put Activity.CurrentAttempt into its idempotency key"
  }
}

/** Call it on the fiber that asks for a result. */
export const warnOfFutileRetry = ({ run, within }: Scene, key: string): void => {
  const { asked, history, reports: { env }, setup: { actorId, engine: { futileRetries: warned } } } = run
  if (env === undefined) return
  const result = asked.has(key) ? history.results.get(key) : undefined
  asked.add(key)
  if (result === undefined || isSuccess(result.exit)) return

  const iteration = iterationOf(Fibers.contextOf(Fibers.current()!)) // a fiber runs this
  if (repetitionsOf(iteration) === 0 && (within?.attempt ?? 1) === 1) return

  const { remedy, work } = adviceOf(key)
  const workflow = workflowIn(actorId)
  const topic = `${workflow} ${patternOf(work)}`
  if (warned.has(topic) || warned.size >= maxWarnings) return
  warned.add(topic)
  const cause = "which never runs again: each attempt gets the recorded failure"
  env.tasks.log(`the workflow ${workflow} retries ${work}, ${cause}. ${remedy}`)
}
