/**
 * Remembers from which event on a user may read an actor, so that each gateway can tell a client that reconnects from one
 * that asks for the past.
 *
 * An admission is the row `%a/hash` of `events`, in the partition of its actor. The first subscription of the user writes it,
 * and a denial deletes it. Each new row also deletes the rows next to it that have expired, which keeps their share small.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Partition } from "../Feature.js"
import { type Delivery, removal } from "../partition/Epoch.js"
import { layoutOf } from "../rows/layouts.js"
import * as records from "../rows/records.js"
import { afterAllKeys } from "../stores/types.js"

const table = "events"
const prefix = "%a/"

/** The user may read the events `after` this number. `usedAt` is the time of day of a recent subscription. */
const admissionRow = layoutOf(Schema.Struct({ after: Schema.Number, usedAt: Schema.Number }))

const dayMillis = 86_400_000
const lifetimeMillis = 90 * dayMillis
const sweptAtOnce = 4

export const onAdmission = (site: Partition, delivery: Delivery, { last, name }: records.BodyOf<"Admission">): void => {
  const { epoch, epoch: { env: { tasks, time } }, locks } = site
  if (epoch.status !== "serving") return
  const key = prefix + name
  const expiry = {
    at: tasks.now() + (delivery.call.timeout ?? 0),
    onExpired: () => epoch.decline(delivery, "Overloaded", "the admission could not be read before the deadline")
  }
  locks.hold({ table, name: key, keys: () => [key], expiry }, ([value], onCommitted) => {
    if (last === undefined) {
      epoch.step({ delivery, writes: value === undefined ? [] : [removal(table, key)], onCommitted })
      return
    }

    const stored = value && admissionRow.decode(value)
    // two first subscriptions can arrive in either order
    const after = Math.min(last, stored?.after ?? last)
    const isCurrent = stored?.after === after && time.now() - stored.usedAt < dayMillis
    const writes = isCurrent ? [] : [{ table, key, value: admissionRow.encode({ after, usedAt: time.now() }) } as const]
    epoch.step({
      delivery,
      writes,
      outcome: records.outcome.encode({ _tag: "Events", after, values: [] }),
      onCommitted
    })
    if (stored === undefined) sweep(site, key)
  })
}

const sweep = ({ epoch, locks }: Partition, after: string): void => {
  const { env: { reads, store, time }, partition } = epoch
  const isExpired = (value: Uint8Array | undefined) =>
    value !== undefined && time.now() - admissionRow.decode(value).usedAt > lifetimeMillis
  const range = { table, partition, after, before: prefix + afterAllKeys, limit: sweptAtOnce } as const
  reads.insist(epoch, Effect.suspend(() => store.scan([range])), ([page]) => {
    for (const [key] of page!.rows.filter(([, value]) => isExpired(value))) {
      locks.hold({ table, name: key, keys: () => [key] }, ([value], onCommitted) => {
        epoch.step({ writes: isExpired(value) ? [removal(table, key)] : [], onCommitted })
      })
    }
  })
}
