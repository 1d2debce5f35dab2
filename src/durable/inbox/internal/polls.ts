/** Drives the relay. It polls, because `NOTIFY` would make the commits of the application wait for each other. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import { call, targetOf } from "../../actors/internal/calls/calls.js"
import { type InboxFigures, relayId } from "../../actors/internal/calls/Inbox.js"
import { briefOf, Refused } from "../../actors/internal/errors.js"
import type { Node } from "../../actors/internal/node.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { eachAttempt } from "../../actors/internal/runtime/callOptions.js"
import { Frontier } from "./Frontier.js"
import { claim, standingOf } from "./ownership.js"
import { Identify, maxBatch, Relay, Take } from "./relay.js"
import type { Table, Taken } from "./Table.js"

/** A statement that takes longer has probably lost its connection. */
const statementMillis = 10_000

const silence =
  `the SqlClient has not answered within ${statementMillis} ms: its pool is exhausted, or its database is slow`

export const answered = <A, E>(statement: Effect.Effect<A, E>): Effect.Effect<A, E | Error> =>
  Effect.raceFirst(statement, Effect.flatMap(Durations.sleep(statementMillis), () => Effect.fail(new Error(silence))))

/** The pause after a failure. Also how often a backlog is counted. */
const slowMillis = 1_000

/** After this time without a row, the pause between two polls grows to `idleMillis`. */
const idleAfterMillis = 10_000

/** The pause of an idle relay. With the statements of its store, an idle host then sends fewer than 6 a second. */
const idleMillis = 500

/** The pause after a small batch. Each batch costs four statements and a commit, whatever its size. */
const gatherMillis = 10

/** An empty table is read in full this often, in case a row has come outside of the `Frontier`. */
const fullReadMillis = 10_000

/** Fails if the table belongs to another cluster. */
export const checkOwner = Effect.fnUntraced(function*(node: Node, table: Table, claims: boolean) {
  const token = (yield* call(targetOf(node, Relay, relayId), new Identify(), "ask", eachAttempt)) as string // see `Identify`
  if (claims) return yield* answered(claim(node.env.store, table, token))
  const { errorAt } = yield* answered(standingOf(node.env.store, table, token))
  const error = errorAt(yield* answered(table.owner))
  if (error !== undefined) yield* Effect.fail(error)
})

/** The hosts whose polls have passed `checkOwner`. */
export const owners = new WeakSet<Environment>()

/** For each queue of a host, a latch for each fiber that has its turn or waits for it. Only the first one is open. */
const turns = new WeakMap<Environment, Map<string, Set<Microtask.Latch>>>()

/** Lets the fibers of a host work one after the other, in the order of their arrival. */
export const inTurn = <A, E>(env: Environment, name: string, work: Effect.Effect<A, E>): Effect.Effect<A, E> => {
  const queues = turns.getOrInsertComputed(env, () => new Map<string, Set<Microtask.Latch>>())
  return Effect.acquireUseRelease(
    Effect.sync(() => {
      const queue = queues.getOrInsertComputed(name, () => new Set<Microtask.Latch>())
      const turn = new Microtask.Latch(queue.size === 0)
      queue.add(turn)
      return { queue, turn }
    }),
    ({ turn }) => Effect.andThen(turn.await, work),
    ({ queue, turn }) =>
      Effect.sync(() => {
        queue.delete(turn)
        const [first] = queue
        if (first === undefined) queues.delete(name)
        else first.openUnsafe()
      })
  )
}

/** The queue for batches. Safety does not need it, but a `Take` takes nothing while the batch of another is still in the table. */
export const batches = ""

/** Relays one batch. Any fiber of any node may do that at any time. */
export const relayBatch = Effect.fnUntraced(function*(node: Node, table: Table, only?: Take["only"]) {
  const answer = yield* call(
    targetOf(node, Relay, relayId),
    new Take(only === undefined ? {} : { only }),
    "ask",
    eachAttempt
  )
  const { batch, unhandled } = answer as { batch: ReadonlyArray<Taken>; unhandled: number } // its Schema has decoded it
  if (batch.length > 0) yield* answered(table.remove(batch))
  return { batch, taken: batch.length, unhandled }
})

/** `since` is the monotonic time of the oldest row. If the table cannot be read, a row may have come right after the last count. */
interface Count {
  readonly rows: number
  readonly since: number
  readonly isStale: boolean
}

/** The last count at each host that polls. */
const backlogs = new WeakMap<Environment, Count>()

export const figuresOf = (env: Environment): InboxFigures => {
  const { isStale = false, rows = 0, since = 0 } = backlogs.get(env) ?? {}
  return { inboxRows: rows, inboxRow: rows === 0 && !isStale ? 0 : (env.tasks.now() - since) / 1_000 }
}

/** Opens `isOwner` before it takes the first row. `listed` is the last batch that any host has taken. */
export const poll = (
  node: Node,
  table: Table,
  intervalMillis: number,
  isOwner: Microtask.Latch,
  listed: ReadonlyArray<Taken>
): Effect.Effect<never> => {
  const { env, env: { store, tasks, ticker } } = node
  const frontier = new Frontier(listed)
  let countedAt = -Infinity
  let takenAt = tasks.now()
  let isBusy = false
  /** A batch may leave rows behind the frontier, so only a count shows that the table is empty. */
  let hasTakenSinceCount = false
  let isChecked = false
  let last: Count = { rows: 0, since: tasks.now(), isStale: false }

  const note = (next: Count): void => {
    if (next.rows !== last.rows || next.isStale !== last.isStale) ticker.rouse()
    backlogs.set(env, last = next)
  }

  const count = Effect.match(answered(table.backlog), {
    onFailure: () => note({ ...last, isStale: true }),
    onSuccess: ({ rows, seconds }) => {
      countedAt = tasks.now()
      hasTakenSinceCount = false
      note({ rows, since: countedAt - 1_000 * seconds, isStale: false })
    }
  })

  const pause = (): number =>
    tasks.now() - takenAt < idleAfterMillis ? intervalMillis : Math.max(intervalMillis, idleMillis)

  /** Returns the pause before the next round. */
  const round = Effect.gen(function*() {
    const wasEmpty = !isBusy && !hasTakenSinceCount && last.rows === 0 && !last.isStale &&
      tasks.now() - countedAt < fullReadMillis
    if (wasEmpty) {
      // a failure is reported by the statements that follow
      const mayHaveRows = yield* Effect.orElseSucceed(answered(table.hasAnyIn(frontier.ranges)), () => true)
      if (!mayHaveRows) {
        note({ ...last, since: tasks.now() })
        return pause()
      }
    }
    const isCountDue = (!isBusy && !wasEmpty && last.rows < maxBatch) || tasks.now() - countedAt >= slowMillis
    if (isCountDue) yield* count
    const rows = isCountDue && !last.isStale ? last.rows : undefined
    if (!isChecked) {
      // only the store in memory is exclusive, and its claim would outlast it
      yield* checkOwner(node, table, store.isExclusive !== true)
      isChecked = true
      owners.add(env)
      yield* isOwner.open
    }
    if (rows === 0 && !isBusy) return pause()
    // if the table cannot be read, the step crashes too, and operators see the relay as stuck
    const { batch, taken, unhandled } = yield* inTurn(env, batches, relayBatch(node, table))
    isBusy = taken > 1
    if (taken === 0) return pause()
    hasTakenSinceCount = true
    frontier.advance(batch)
    takenAt = tasks.now()
    if (taken >= maxBatch / 2) return 0
    // receivers that still have a batch to handle lose nothing by a pause
    return isBusy && unhandled < maxBatch ? Math.min(gatherMillis, intervalMillis) : intervalMillis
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
    Microtask.forever,
    Effect.ensuring(Effect.sync(() => {
      backlogs.delete(env)
      owners.delete(env)
    }))
  )
}

const flushPauseMillis = 5
/** `flush` gives up after this many pauses in which no message was handled. */
const maxFlushPauses = 2_000

/** Relays all committed rows, and waits until their actors have handled them. It needs no Clock that moves. */
export const flush = Effect.fnUntraced(function*(node: Node, table: Table) {
  yield* Effect.orDie(checkOwner(node, table, false))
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
