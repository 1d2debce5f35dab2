/** Finds the result of a named job between the end of that job and the step that handles the result. */
import { laneOf } from "../../../../protocols/durable-actors/Lanes.js"
import { type Pending, sessionOf } from "../../../../protocols/durable-actors/Types.js"
import { isResultOfJob } from "../reminders/retries.js"
import { isResult, jobMarkIn, jobMarkOf } from "../rows/origins.js"
import * as records from "../rows/records.js"
import type { Draft } from "../step/Draft.js"
import { readable } from "../stores/listings.js"

/** Returns the unanswered sends of a partition, as far as they may go to that partition itself. Some are not committed yet. */
function* sendsWithin({ actor: { epoch } }: Draft): Iterable<Pending<Uint8Array>> {
  const { env: { driver }, owned, partition } = epoch
  for (const [, call] of laneOf(driver.state, sessionOf(partition), partition)?.calls ?? []) yield call
  for (const { sends } of owned?.inFlight?.steps ?? []) for (const { call } of sends) yield call
  for (let queue = owned?.queue; queue !== undefined; queue = queue.earlier) {
    for (const { call } of queue.last.sends) yield call
  }
}

/** A body that a later version has written has none, and becomes a dead letter here. */
const originIn = (body: Uint8Array): string | undefined =>
  readable(() => (records.body.decode(body) as records.BodyOf<"Message">).origin)[0] // a send is one

/** True if the result of a job with this escaped name is in the actor's outbox, or has crashed and waits as a reminder. */
export const hasWaitingResult = (draft: Draft, name: string): boolean => {
  const { actor: { epoch, key }, before: { reminders } } = draft
  const mark = jobMarkOf(name)
  const isOfJob = (origin: string | undefined) => isResult(origin) && jobMarkIn(origin!) === mark
  if (reminders.some(([reminder]) => isResultOfJob(reminder, mark))) return true
  if (epoch.owned?.backlog.has(key) !== true) return false
  for (const { body, from, to } of sendsWithin(draft)) {
    if (from === key && to === key && isOfJob(originIn(body))) return true
  }
  return false
}
