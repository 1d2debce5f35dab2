/** Tells a durable verdict to the locked actors and then to the record, and deletes it when all have acknowledged it. */
import * as Effect from "effect/Effect"
import * as Protocol from "../../../../../protocols/transactions/Transactions.js"
import type { Announcement, Notice } from "../../../../../protocols/transactions/Types.js"
import * as Durations from "../../../../../time/Durations.js"
import type { Caller } from "../../calls/Caller.js"
import type { Delivery, Epoch } from "../../partition/Epoch.js"
import * as records from "../../rows/records.js"
import { partitionOf } from "../../rows/rowKeys.js"
import { backoffAfter } from "../../runtime/backoff.js"
import type { Ledger, Values, Verdict } from "../Ledger.js"

/** Actors are locked meanwhile, so a notice is never put off for longer. */
const maxRetryMillis = 1_000

export const announce = (ledger: Ledger, caller: Caller, verdict: Verdict): void => {
  const { epoch, epoch: { env: { settings, store, tasks } } } = ledger
  let left: Announcement<Values> | undefined = Protocol.announce(verdict)

  const tell = (notice: Notice<Values>, failures: number): void => {
    const partition = notice._tag === "Finish" ? notice.home : partitionOf(notice.actor, store.partitions)
    const call = caller.send({
      partition,
      body: records.body.encode(notice),
      timeout: settings.timeout,
      isVerdict: true
    })
    const delay = Math.min(maxRetryMillis, backoffAfter(failures))
    // the next owner announces the verdict again, so this one must not keep its node from stopping
    epoch.fork(failures === 0 ? call : Effect.andThen(Durations.sleep(delay), call), (exit) => {
      if (!epoch.isOpen) return
      if (exit._tag === "Failure") return tasks.soon(() => epoch.isOpen && tell(notice, failures + 1))
      left = Protocol.acknowledge(left!, notice)
      if (left === undefined) ledger.submit(Protocol.forget(verdict))
      else if (left.unsettled.length === 0) tellAll(left)
    })
  }
  const tellAll = (announcement: Announcement<Values>): void => {
    for (const notice of Protocol.noticesOf(announcement)) tell(notice, 0)
  }
  tellAll(left)
}

/** Answers a notice. Call it when a step that follows the notice is durable. A repetition does no harm, so it stores no receipt. */
export const acknowledge = (epoch: Epoch, delivery: Delivery): void => epoch.reply(delivery, { _tag: "Done" })

/** Answers a notice that has changed nothing. Its first copy may not be durable yet, and this owner may have been replaced. */
export const acknowledgeRepetition = (epoch: Epoch, delivery: Delivery): void =>
  void epoch.step({ onCommitted: () => acknowledge(epoch, delivery) })
