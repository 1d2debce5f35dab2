/** `bank.js` of the runbook. Each account records its transfers, so that a lost or repeated one shows. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Schema } from "effect"
import { existsSync } from "node:fs"
import { createServer } from "node:http"
import process from "node:process"
import { Actor, ActorNode, DurableActor, type DurableActors } from "synod/durable"

const { BANK_LOST_AFTER, BANK_MAIL_OUTAGE, BANK_OUTAGE, BANK_PORT } = process.env
const { Int, String: Text } = Schema
const Keys = Schema.Array(Text)

class Transfer extends Actor.Message("Transfer", { key: Text, to: Text, amount: Int }) {}
class Deposit extends Actor.Message("Deposit", { key: Text, amount: Int }) {}
class Mail extends Actor.Message("Mail", { key: Text }) {}
class Mailed extends Actor.Message("Mailed", { key: Text }) {}

/** A large deposit asks another service. While the file exists, a question to it is never answered. */
const screening = (amount: number) => amount >= 500 && existsSync(BANK_OUTAGE!) ? Effect.never : Effect.void

/** A mail waits while this file exists. */
const mailServer: Effect.Effect<void> = Effect.suspend(() =>
  existsSync(BANK_MAIL_OUTAGE!) ? Effect.delay(mailServer, 100) : Effect.void
)

const Account = DurableActor.make("Account", {
  messages: [Transfer, Deposit],
  private: [Mailed],
  jobs: [Mail],
  state: Schema.Struct({ balance: Int, debits: Keys, credits: Keys, mails: Keys }),
  initial: () => ({ balance: 1_000, debits: [], credits: [], mails: [] })
})

const AccountLive = Account.on((self) => ({
  Transfer: (state, { amount, key, to }) => {
    self.send(Account, to, new Deposit({ key, amount }))
    self.run(new Mail({ key }))
    return { ...state, balance: state.balance - amount, debits: [...state.debits, key] }
  },
  Deposit: (state, { amount, key }) =>
    Effect.as(screening(amount), { ...state, balance: state.balance + amount, credits: [...state.credits, key] }),
  Mailed: (state, { key }) => ({ ...state, mails: [...state.mails, key] })
}), { Mail: ({ key }) => Effect.as(mailServer, new Mailed({ key })) })

const transfer = (path: string) => {
  const [, key = "", from = "", to = "", amount] = path.split("/")
  const message = new Transfer({ key, to, amount: Number(amount) })
  return Effect.flatMap(DurableActor.ref(Account, from), DurableActor.execute(message, { key })).pipe(
    Effect.match({ onSuccess: () => "done", onFailure: String })
  )
}

const program = Effect.gen(function*() {
  const run = Effect.runPromiseWith(yield* Effect.context<DurableActors.DurableActors>())
  createServer(async (request, response) => response.end(await run(transfer(request.url!))))
    .listen(Number(BANK_PORT), "127.0.0.1")
  return yield* Effect.never
})

// the input ends if the test is killed
process.stdin.on("end", () => process.exit(1)).resume()

// on a busy machine, the default deadline would end a stuck step before the operator does
const node = ActorNode.layer([AccountLive], { lostAfter: Number(BANK_LOST_AFTER), stepTimeout: "1 hour" })

NodeRuntime.runMain(Effect.provide(program, node))
