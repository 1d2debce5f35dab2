/** A bank whose money is always under way, and its backups. */
import { Effect, Fiber, Schedule, Stream } from "effect"
import { ActorArchive, DurableActors } from "synod"
import { Decoder } from "synod/cluster/internal/backup/format"
import { expect } from "vitest"
import { Account, ask, Balance, Deposit, tell, Transfer } from "../bank.js"

const ids = Array.from({ length: 8 }, (_, i) => `account ${i}`)

export const openAccounts = Effect.forEach(ids, (id) => tell(Account, id, new Deposit({ amount: 1_000 })))

/** Transfers without an end. Each amount differs from the last, so that two errors do not cancel out. */
export const traffic = (pauseMillis: number) =>
  Effect.forEach(ids.slice(0, 4), (_, first) =>
    Effect.gen(function*() {
      for (let n = first;; n++) {
        yield* Effect.ignore(ask(Account, ids[n % 8], new Transfer({ to: ids[(3 * n + 1) % 8]!, amount: 1 + n % 13 })))
        yield* Effect.sleep(pauseMillis)
      }
    }), { concurrency: "unbounded" })

/** The reader is slow, so that steps commit between its pages. */
export const backup = (options: ActorArchive.BackupOptions = {}, pauseMillis = 5) =>
  ActorArchive.backupStream(options).pipe(
    Stream.tap(() => Effect.sleep(pauseMillis)),
    Stream.runCollect,
    Effect.map((pieces): Uint8Array => Buffer.concat(pieces))
  )

export const restore = (bytes: Uint8Array) => ActorArchive.importStream(Stream.make(bytes))

const hasSends = (bytes: Uint8Array) =>
  new Decoder().push(bytes).some((frame) => frame._tag === "Rows" && frame.table === "outbox")

/** Returns a backup with unfinished transfers. The account "last" has got 1 just before it. */
export const backupUnderLoad = Effect.gen(function*() {
  yield* openAccounts
  const fiber = yield* Effect.forkChild(traffic(5))
  yield* tell(Account, "last", new Deposit({ amount: 1 }))
  return yield* Effect.ensuring(Effect.repeat(backup(), { until: hasSends }), Fiber.interrupt(fiber))
})

export const expectAllMoney = Effect.gen(function*() {
  yield* DurableActors.ready
  yield* Effect.repeat(Stream.runCount(DurableActors.waitingMessages), {
    until: (count) => count === 0,
    schedule: Schedule.spaced(50)
  })
  const balances = yield* Effect.forEach(ids, (id) => ask(Account, id, new Balance()))
  expect(balances.reduce((sum, one) => sum + one)).toBe(8_000)
})
