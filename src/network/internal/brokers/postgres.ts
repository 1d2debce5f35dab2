/** Links through the notifications of a PostgreSQL server. */
import type { PgClient } from "@effect/sql-pg/PgClient"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { driverOf, sharing } from "../../../postgres/driver.js"
import { listenerOf } from "../../../postgres/listen.js"
import { Runner } from "../../../postgres/runner.js"
import { sessionsOf } from "../../../postgres/sessions.js"
import { codeOf, isTlsMistake, reasonOf } from "../../../postgres/sql.js"
import { awaitDatabase } from "../../../postgres/start.js"
import * as Durations from "../../../time/Durations.js"
import { BrokerError } from "../../NetworkError.js"
import type { BrokerOptions, Identified, NetworkService } from "../types.js"
import { checkOptions, makeBrokered } from "./network.js"
import { Packets } from "./packets.js"

/** A notification has at most 7,999 bytes, and a packet is written in base64. */
const packetBytes = Math.floor(7_999 / 4) * 3

/** While nothing else arrives, the node sends tests to itself. If those do not arrive either, it subscribes again. */
const testMillis = 500
const leastLostMillis = 3_000
const startMillis = 10_000
const retryMillis = 250
const test = "test"

/**
 * A start needs proof that notifications reach the listener while it is idle. A pooler in transaction mode forwards them only
 * during a statement of the listener. So the tests of a start go through another connection, and two must arrive, because
 * one may coincide with the `LISTEN` itself.
 */
const startTests = 2
const startTestMillis = 50

const pooled =
  "no notifications arrive. A pooler in transaction mode, such as PgBouncer or Supavisor, does not forward " +
  "them: use the direct URL of the database, or that of a pooler in session mode"

/** Maximum number of notifications in one statement. */
const mostPackets = 256

/**
 * The notifications arrive in the order of the arrays. They are not needed after a crash, so the statement does not
 * wait for the disk.
 */
const notify = `WITH setting AS MATERIALIZED (SELECT set_config('synchronous_commit', 'off', true))
SELECT pg_notify(channel, payload) FROM setting, unnest($1::text[], $2::text[]) AS packet (channel, payload)`

/** What the server or its client reported, without what surrounds it. */
const problemOf = (
  error: SqlError
): { readonly reason: BrokerError["reason"]; readonly detail: string } => {
  const code = codeOf(error) ?? ""
  return {
    reason: isTlsMistake(error)
      ? "options"
      : code.startsWith("28")
      ? "credentials"
      : code === "42501"
      ? "forbidden"
      : "unreachable",
    detail: reasonOf(error)
  }
}

const addressOf = (cluster: string, node: string): string =>
  `synod_node_${createHash("sha256").update(JSON.stringify([cluster, node])).digest("hex").slice(0, 40)}`

/** Waits for a server that cannot be reached, as the rest of the start does. */
const connect = (client: PgClient & SqlClient, server: string, lostMillis: number) =>
  Effect.gen(function*() {
    const found = yield* Effect.mapError(
      awaitDatabase(driverOf(client), startMillis),
      (error) => new BrokerError({ server, ...problemOf(error) })
    )
    if (Result.isFailure(found)) yield* ObservedLog.warning(`network: ${sharing(found.failure)}`)
    const driver = Result.getOrUndefined(found)
    const others = driver?.budget?.common.sessions ?? (yield* sessionsOf(client, driver))
    // a node sends on the connection that listens, where no slow statement delays the packets
    const { run } = new Runner(driver?.budget?.listener.sessions ?? others, lostMillis)
    return { listen: listenerOf(client, driver), run, runElsewhere: new Runner(others, lostMillis).run }
  })

export const makePostgres = (
  options: BrokerOptions & Identified,
  client: PgClient & SqlClient
): Effect.Effect<NetworkService, BrokerError, Scope.Scope> =>
  Effect.gen(function*() {
    const { host = "localhost", port = 5432 } = client.config
    const server = `${host}:${port}`
    yield* checkOptions(options, server)
    const lostMillis = Math.max(leastLostMillis, 2 * (options.limits?.silenceTimeoutMillis ?? 0))
    const { listen, run, runElsewhere } = yield* connect(client, server, lostMillis)
    const now = yield* Durations.makeStopwatch
    const started = yield* Deferred.make<void, BrokerError>()
    const due = new Microtask.Latch()
    let waiting: Array<readonly [channel: string, payload: string]> = []
    const address = addressOf(options.cluster, options.node)
    let heard = -Infinity
    let isConnected = false
    let missingTests = startTests
    /** Why the server cannot be used. Undefined after a notification. */
    let problem: string | undefined
    const failed = (error: SqlError): Effect.Effect<void> => {
      const { detail, reason } = problemOf(error)
      const isNew = detail !== problem
      problem = detail
      // only a person can change this, so the start does not wait
      if (reason !== "unreachable") Deferred.doneUnsafe(started, new BrokerError({ server, reason, detail }))
      return isNew ? ObservedLog.warning(`network: cannot use PostgreSQL at ${server}: ${detail}`) : Effect.void
    }

    const packets = new Packets({
      address: () => address,
      maxBytes: () => isConnected ? packetBytes : 0,
      post: (to, packet) => {
        waiting.push([to, Buffer.from(packet.buffer, packet.byteOffset, packet.length).toString("base64")])
        due.openUnsafe()
      }
    })

    const hear = (payload: string): void => {
      heard = now()
      if (payload !== test) return packets.receive(Buffer.from(payload, "base64"))
      problem = undefined
      if (missingTests > 0) missingTests--
      if (missingTests > 0) return
      isConnected = true
      Deferred.doneUnsafe(started, Effect.void)
    }
    const tell = (all: typeof waiting) =>
      run(notify, all.map(([channel]) => channel), all.map(([, payload]) => payload))

    const sending = Effect.gen(function*() {
      yield* due.await
      yield* due.close
      while (waiting.length > 0) {
        yield* Effect.tapError(tell(waiting.splice(0, mostPackets)), () => Effect.sync(() => packets.reset()))
      }
    }).pipe(Effect.ignore)

    const hearing = Effect.catch(listen(address, hear), failed)
    /** The silence before a test. It exceeds the pause between the heartbeats of peers. A node without any is in no hurry. */
    const quietMillis = () => packets.links.size > 0 ? lostMillis / 5 : lostMillis * 2 / 3
    const untilTest = () => isConnected ? heard + quietMillis() - now() : 0
    /** Ends when a test cannot be sent, or when nothing has arrived for some time. */
    const testing = Effect.gen(function*() {
      heard = now()
      do {
        while (untilTest() > 0) yield* Durations.sleep(Math.min(untilTest(), testMillis))
        yield* (missingTests > 0 ? runElsewhere : run)(notify, [address], [test])
        yield* Durations.sleep(missingTests > 0 ? startTestMillis : testMillis)
      } while (now() - heard < lostMillis)
    }).pipe(Effect.catch(failed))
    const listening = Effect.gen(function*() {
      yield* Effect.raceFirst(hearing, testing)
      if (isConnected) {
        yield* ObservedLog.warning(`network: lost the connection to PostgreSQL at ${server}; reconnecting`)
      }
      isConnected = false
      if (missingTests > 0) missingTests = startTests
      packets.reset()
      waiting = []
      yield* Durations.sleep(retryMillis)
    })
    yield* Microtask.forkScoped(Microtask.forever(listening))
    yield* Microtask.forkScoped(Microtask.forever(sending))
    yield* Effect.timeoutOrElse(Microtask.awaitDeferred(started), {
      duration: startMillis,
      orElse: () => Effect.fail(new BrokerError({ server, reason: "unreachable", detail: problem ?? pooled }))
    })
    // the last packets tell the peers that this node leaves
    yield* Effect.addFinalizer(() =>
      Effect.suspend(() => tell(waiting.splice(0))).pipe(
        Effect.timeoutOption("1 second"),
        Effect.ignore,
        Effect.uninterruptible
      )
    )
    return yield* makeBrokered(options, packets, (node) => addressOf(options.cluster, node))
  })
