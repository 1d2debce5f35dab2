/**
 * The results of jobs whose handlers have crashed, in types with relaxed order. Each waits for its next attempt as a reminder, so that it does not hold back
 * the results behind it. It has then lost its place, and could overwrite what a later job of the same name has returned. So it
 * becomes a dead letter when its job is replaced or cancelled.
 */
import type * as Cause from "effect/Cause"
import { SendItem } from "../activation/SendItem.js"
import { type Actor, type Admission, type MailboxItem, waitFor } from "../activation/types.js"
import { briefOf, textOf } from "../errors.js"
import type { Feature } from "../Feature.js"
import type { Jobs } from "../jobs/Jobs.js"
import type { Order } from "../order/Order.js"
import type { Reminders } from "../reminders/Reminders.js"
import { freeNameOfResult, getsRetries, isResultOfJob, maxRetries } from "../reminders/retries.js"
import { isLaterResult, isResult, jobMarkIn, jobMarkOf } from "../rows/origins.js"
import { deadLetterRow } from "../rows/records.js"
import { identityOfReminder } from "../rows/rowKeys.js"
import { backoffAfter } from "../runtime/backoff.js"
import type { Draft } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import { migrated } from "../step/messages.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Subject } from "../step/Subject.js"
import { isLoaded, loadResults, ResultsPart, type Waiting } from "./ResultsPart.js"

const isResultItem = (input: Input): input is SendItem => input instanceof SendItem && isResult(input.body.origin)

/**
 * A result that was still in the outbox when its job was replaced begins to wait only afterwards. So the result of the successor
 * withdraws it too. A retried dead letter can be older than the result that waits, and then leaves it.
 */
const replacedBy = (input: Input, reminders: Waiting): Waiting => {
  const origin = isResultItem(input) ? input.identity().name : ""
  const mark = jobMarkIn(origin)
  return mark === undefined
    ? []
    : reminders.filter(([name, key]) => isResultOfJob(name, mark) && !isLaterResult(identityOfReminder(key), origin))
}

export class Results implements Feature {
  constructor(private readonly jobs: Jobs, private readonly reminders: Reminders, private readonly order: Order) {}

  retriesForLong({ type }: Subject, input: Input): boolean {
    return type.declared.supervision === undefined && isResultItem(input)
  }

  /** In a type with strict order nothing may pass a result, so `order` keeps it in the outbox. */
  onCrash(actor: Actor, item: MailboxItem, cause: Cause.Cause<unknown>): boolean {
    if (!isResultItem(item) || !getsRetries(actor, item) || actor.type.isStrict) return false
    const { epoch, id, memory, type } = actor
    const now = epoch.env.time.now()
    const identity = item.identity().name
    const name = freeNameOfResult(memory.row, jobMarkIn(identity))
    const retry = { failures: 1, firstFailedAt: now, regularDue: now }
    const next = { time: now + backoffAfter(1), retry, identity, lastError: briefOf(cause) }
    const result = name === undefined ? undefined : actor.commit(item, (draft) => {
      const message = migrated(actor, item.message)
      const row = { type: type.name, id, name, repeat: undefined, message, trace: item.trace }
      draft.part(this.reminders).retry(row, next)
    })
    if (result?._tag === "Succeeded") actor.finish(item)
    else if (item.postponements >= maxRetries) item.giveUp(actor, textOf(cause))
    else item.postpone(actor, `its handler has crashed, and there is no room to set it aside: ${next.lastError}`)
    return true
  }

  /** The step that follows a crash has no stage `load`, so a result reads those that it replaces before it begins. */
  admit(actor: Actor, item: MailboxItem): Admission | undefined {
    const read = isResultItem(item) ? loadResults(actor, item, replacedBy(item, actor.memory.row.reminders)) : undefined
    return read && waitFor("the store", (resume) => actor.epoch.run(read, resume))
  }

  afterHandler(draft: Draft): void {
    const { before: { reminders }, input } = draft
    if (input.source === "wake") draft.find(this.jobs)?.keepEarlier()
    if (reminders.length === 0) return
    const cancelled = draft.find(this.jobs)?.cancelledNames.map(jobMarkOf) ?? []
    if (cancelled.length === 0 && !isResultItem(input)) return
    // a result that is given up before it was admitted has read nothing, and replaces nothing
    const replaced = replacedBy(input, reminders).filter(([, key]) => isLoaded(input, key))
    const withdrawn = reminders
      .filter((one) => replaced.includes(one) || cancelled.some((mark) => isResultOfJob(one[0], mark)))
      .filter(([, key]) => key !== input.storedAs?.key) // the handler of a result may start its job again
    for (const [name] of withdrawn) draft.part(this.reminders).cancel(name)
    if (withdrawn.length > 0) draft.part(this).withdrawn = withdrawn
  }

  restore({ actor: { epoch }, rows }: Restored): RestoredPart | undefined {
    const letters = rows.flatMap(({ table, value }) => table === "dead_letters" && value !== undefined ? [value] : [])
    const apply = () => letters.forEach((value) => epoch.reportDeadLetter(deadLetterRow.decode(value)))
    return letters.length === 0 ? undefined : { apply }
  }

  newPart(draft: Draft): ResultsPart {
    return new ResultsPart(draft, this.order)
  }
}
