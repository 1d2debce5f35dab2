/** Changes which synchronous standby a server of the tests waits for. */
import { Effect, Fiber, Schedule } from "effect"
import { clientOf } from "../network/postgresClient.js"

const often = Schedule.spaced(10)

const probe = "SELECT pg_logical_emit_message(true, 'probe', '')::text"

/**
 * Makes the server wait for a standby that does not exist, and returns when commits really wait. Sessions show the new setting
 * earlier than that, because it takes effect only when the checkpointer process has read it too.
 */
export const requireAbsentStandby = (port: number) =>
  Effect.scoped(Effect.gen(function*() {
    const [admin, prober] = [yield* clientOf("own", port), yield* clientOf("own", port)]
    yield* admin.unsafe("ALTER SYSTEM SET synchronous_standby_names = 'absent'")
    yield* admin`SELECT pg_reload_conf()`
    let isWaiting = false
    const probing = yield* Effect.forkChild(
      Effect.repeat(prober.unsafe(probe), { until: () => isWaiting, schedule: often })
    )
    const waiting = admin`SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query = ${probe}`
    yield* Effect.repeat(waiting, { until: (rows) => rows.length > 0, schedule: often })
    isWaiting = true
    yield* admin`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query = ${probe}`
    yield* Fiber.join(probing)
  }))
