/** Drives the relay. It polls, because `NOTIFY` would make the commits of the application wait for each other. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import { call, targetOf } from "../calls/calls.js"
import type { InboxFigures } from "../calls/Inbox.js"
import { briefOf, Refused } from "../errors.js"
import type { Node } from "../node.js"
import { inTime } from "../operations/overview.js"
import type { Environment } from "../partition/Environment.js"
import { Relay, relayId, Take } from "./relay.js"
import type { Table, Taken } from "./Table.js"

/** A statement that takes longer has probably lost its connection. */
export const statementMillis = 10_000

/** The pause after a failure, and while rows wait that the relay cannot take. Also how often a backlog is counted. */
const slowMillis = 1_000

/** Relays one batch. Any fiber of any node may do that at any time. */
const relayBatch = Effect.fnUntraced(function*(node: Node, table: Table) {
  const answer = yield* call(targetOf(node, Relay, relayId), new Take(), "ask", undefined)
  const { batch, unhandled } = answer as { batch: ReadonlyArray<Taken>; unhandled: number } // its Schema has decoded it
  if (batch.length > 0) yield* inTime(table.remove(batch), statementMillis)
  return { taken: batch.length, unhandled }
})

/** The last count at each host that polls. `since` is the monotonic time of the oldest row. */
const backlogs = new WeakMap<Environment, { readonly rows: number; readonly since: number }>()

/** The age goes on growing while the database does not answer. */
export const figuresOf = (env: Environment): InboxFigures => {
  const { rows = 0, since = 0 } = backlogs.get(env) ?? {}
  return { inboxRows: rows, inboxRow: rows === 0 ? 0 : (env.tasks.now() - since) / 1_000 }
}

export const poll = (node: Node, table: Table, intervalMillis: number): Effect.Effect<never> => {
  const { env, env: { tasks, ticker } } = node
  let countedAt = -Infinity
  let isBusy = false

  const count = Effect.map(inTime(table.backlog, statementMillis), ({ rows, seconds }) => {
    if (rows !== (backlogs.get(env)?.rows ?? 0)) ticker.rouse()
    countedAt = tasks.now()
    backlogs.set(env, { rows, since: countedAt - 1_000 * seconds })
    return rows
  })

  /** Returns the pause before the next round. */
  const round = Effect.gen(function*() {
    const isCountDue = !isBusy || tasks.now() - countedAt >= slowMillis
    // if the table cannot be read, the step crashes too, and operators see the relay as stuck
    const rows = isCountDue ? yield* Effect.orElseSucceed(count, () => undefined) : undefined
    if (rows === 0 && !isBusy) return intervalMillis
    const { taken } = yield* relayBatch(node, table)
    isBusy = taken > 1
    if (taken > 0) return isBusy ? 0 : intervalMillis
    return rows === undefined || rows === 0 ? intervalMillis : slowMillis
  })

  const report = (cause: Cause.Cause<unknown>): number => {
    const error = Cause.squash(cause)
    const isPaused = error instanceof Refused && error.reason === "Paused"
    if (!isPaused) tasks.warn("inbox", `the rows of the SQL inbox wait: ${briefOf(cause)}`)
    isBusy = true // only a step that succeeds shows that the relay is no longer stuck
    return slowMillis
  }

  return Effect.matchCause(round, { onFailure: report, onSuccess: (millis) => millis }).pipe(
    Effect.flatMap((millis) => millis === 0 ? Effect.void : Durations.sleep(millis)),
    Effect.forever,
    Effect.ensuring(Effect.sync(() => backlogs.delete(env)))
  )
}

const flushPauseMillis = 5
/** `flush` gives up after this many pauses in which no message was handled. */
const maxFlushPauses = 2_000

/** Relays all committed rows, and waits until their actors have handled them. It needs no Clock that moves. */
export const flush = Effect.fnUntraced(function*(node: Node, table: Table) {
  let fewest = Infinity
  let pauses = 0
  while (true) {
    const { taken, unhandled } = yield* Effect.orDie(relayBatch(node, table))
    if (taken === 0 && unhandled === 0) return
    if (taken > 0 || unhandled < fewest) pauses = 0
    fewest = taken > 0 ? Infinity : Math.min(fewest, unhandled)
    if (pauses++ > maxFlushPauses) {
      const cause = "Their actors are paused or stuck, or a retry waits for the TestClock"
      return yield* Effect.die(new Error(`${unhandled} messages of the SQL inbox have not been handled. ${cause}`))
    }
    if (taken === 0) yield* Standstill.unlessStill(Durations.sleep(flushPauseMillis), flushPauseMillis, undefined)
  }
})
