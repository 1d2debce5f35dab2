/**
 * Remembers from which event on a user may read an actor, so that each gateway can tell a client that reconnects from one
 * that asks for the past.
 *
 * An admission is a lease, which open streams renew. It ends at a denial, at a recheck after which no stream has renewed it, and
 * when its time is over. The rows are in the table `events`, in the partition of the actor:
 *
 * ```
 * %a/USER   an admission, with the name of the last recheck that it has passed
 * %a/ACTOR  the name of the last recheck. It outlasts the admissions that are older
 * ```
 * Both names are hashes. Each new row also deletes the rows next to it that have expired, which keeps their share small.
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

/** The user may read the events `after` this number. `until` is a time of day. */
const admissionRow = layoutOf(Schema.Struct({ after: Schema.Number, until: Schema.Number, recheck: Schema.String }))

const maxMillis = 86_400_000

/** A renewal that adds less time than this is not written. */
const slackMillis = 90_000

const sweptAtOnce = 4

export const onAdmission = (site: Partition, delivery: Delivery, body: records.BodyOf<"Admission">): void => {
  const { epoch, epoch: { env, env: { tasks, time } }, locks } = site
  const { actor, last, millis, user } = body
  if (epoch.status !== "serving") return
  const key = prefix + (user ?? actor)
  const put = (row: ReturnType<typeof admissionRow.decode>) =>
    ({ table, key, value: admissionRow.encode(row) }) as const
  const expiry = {
    at: tasks.now() + (delivery.call.timeout ?? 0),
    onExpired: () => epoch.decline(delivery, "Overloaded", "the admission could not be read before the deadline")
  }
  const keys = () => [key, last === undefined ? undefined : prefix + actor]
  locks.hold({ table, name: key, keys, expiry }, ([value, ofActor], onCommitted) => {
    const now = time.now()
    if (user === undefined) {
      epoch.step({ delivery, writes: [put({ after: 0, until: now + maxMillis, recheck: env.unique() })], onCommitted })
    } else if (last === undefined) {
      epoch.step({ delivery, writes: value === undefined ? [] : [removal(table, key)], onCommitted })
      return
    } else {
      const stored = value && admissionRow.decode(value)
      const recheck = (ofActor && admissionRow.decode(ofActor).recheck) ?? stored?.recheck ?? ""
      const isValid = stored !== undefined && stored.until > now && stored.recheck === recheck
      // two streams of a user can arrive in either order
      const after = isValid ? Math.min(last, stored.after) : last
      const until = now + Math.min(millis, maxMillis)
      const isCurrent = isValid && stored.after === after && until - stored.until < slackMillis
      const outcome = records.outcome.encode({ _tag: "Events", after, values: [] })
      epoch.step({ delivery, writes: isCurrent ? [] : [put({ after, until, recheck })], outcome, onCommitted })
    }
    if (value === undefined) sweep(site, key)
  })
}

const sweep = ({ epoch, locks }: Partition, after: string): void => {
  const { env: { reads, store, time }, partition } = epoch
  const isExpired = (value: Uint8Array | undefined) =>
    value !== undefined && admissionRow.decode(value).until <= time.now()
  const range = { table, partition, after, before: prefix + afterAllKeys, limit: sweptAtOnce } as const
  reads.insist(epoch, Effect.suspend(() => store.scan([range])), ([page]) => {
    for (const [key] of page!.rows.filter(([, value]) => isExpired(value))) {
      locks.hold({ table, name: key, keys: () => [key] }, ([value], onCommitted) => {
        epoch.step({ writes: isExpired(value) ? [removal(table, key)] : [], onCommitted })
      })
    }
  })
}
