/** A start waits for its database, within a limit, and logs why. */
import { Effect } from "effect"
import { expect } from "vitest"
import { sqlError } from "../../src/postgres/client.js"
import { reasonOf } from "../../src/postgres/sql.js"
import { awaitDatabase, startMillisOf } from "../../src/postgres/start.js"
import { logged } from "../network/logged.js"
import { it } from "../simulated.js"

const errorOf = (code: string | undefined, message: string) =>
  sqlError("Failed to connect", Object.assign(new Error(message), code && { code }))

/** Returns the outcome of a start, and its log. */
const startWith = (attempt: Effect.Effect<string, Error>, limitMillis = startMillisOf()) =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const start = Effect.match(awaitDatabase(attempt, limitMillis), { onSuccess: String, onFailure: reasonOf })
    return { outcome: yield* Effect.provide(start, logged(lines)), lines }
  })

const errors = [
  ["ECONNREFUSED", "connect ECONNREFUSED", true],
  ["ENOTFOUND", "getaddrinfo ENOTFOUND db", true],
  ["57P03", "the database system is starting up", true],
  ["57P05", "terminating connection due to idle-session timeout", true],
  ["25P03", "terminating connection due to idle-in-transaction timeout", true],
  ["55P03", "canceling statement due to lock timeout", true],
  ["53300", "sorry, too many clients already", true],
  ["25006", "the server is a standby", true],
  ["08P01", "no more connections allowed (max_client_conn)", true],
  [undefined, "Connection closed unexpectedly", true],
  ["08P01", "SASL authentication failed", false],
  ["28P01", "password authentication failed", false],
  ["3D000", "database \"bank\" does not exist", false],
  ["42501", "permission denied for schema bank", false],
  ["CERT_HAS_EXPIRED", "certificate has expired", false],
  [undefined, "The server does not support SSL connections", false]
] as const

it.sim(
  "a start waits only for a trouble that may pass",
  { seeds: 1 },
  Effect.forEach(errors, ([code, message, waits]) =>
    Effect.gen(function*() {
      let attempts = 0
      const attempt = Effect.suspend(() =>
        ++attempts > 3 ? Effect.succeed("started") : Effect.fail(errorOf(code, message))
      )
      expect(yield* startWith(attempt)).toEqual(
        waits ? { outcome: "started", lines: [expect.stringContaining(message)] } : { outcome: message, lines: [] }
      )
    }))
)

it.sim(
  "a start repeats its reason now and then, and fails with it at the limit",
  { seeds: 1 },
  Effect.gen(function*() {
    const refused = Effect.fail(errorOf("ECONNREFUSED", "nobody listens"))
    const { lines, outcome } = yield* startWith(refused)
    expect([outcome, lines.length]).toEqual(["nobody listens", 6])
    expect(lines[0]).toContain("60 more seconds: nobody listens")
    expect(yield* startWith(refused, 0)).toEqual({ outcome: "nobody listens", lines: [] })
    expect((yield* startWith(Effect.never)).outcome).toContain("no answer in time")
  })
)
