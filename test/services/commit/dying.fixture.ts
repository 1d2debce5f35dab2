/**
 * A process that moves 30 from east to west, and is killed during the transaction: when west has prepared, or before
 * the first of them commits.
 */
import * as Effect from "effect/Effect"
import process from "node:process"
import type { Participant } from "synod/services/commit/AtomicCommit"
import { enlist } from "synod/services/commit/AtomicCommit"
import { branches, node, open } from "./bank.js"

const [port, directory, moment] = process.argv.slice(2)

const die = Effect.andThen(Effect.sync(() => process.kill(process.pid, "SIGKILL")), Effect.never)

const dying = (participant: Participant<number>): Participant<number> => ({
  ...participant,
  prepare: (tx, payload) =>
    Effect.tap(participant.prepare(tx, payload), () => moment === "prepared" && payload > 0 ? die : Effect.void),
  commit: () => die
})

const program = Effect.gen(function*() {
  const [east, west] = yield* Effect.all(branches.map((branch) => open(Number(port), branch)))
  const accounts = [dying(east!.account), dying(west!.account)] as const
  const commit = yield* node(directory!, accounts)
  yield* commit.run([enlist(accounts[0], -30), enlist(accounts[1], 30)], { await: "allAcked" })
})

await Effect.runPromise(Effect.scoped(program))
