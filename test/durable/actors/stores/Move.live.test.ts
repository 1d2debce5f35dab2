/** Durable actors move from Raft to PostgreSQL and back, with all that they have begun. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Option, Schedule, Schema, Stream } from "effect"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Actor, ActorArchive, ActorStore, DurableActor, DurableActors, Network, Raft, Storage } from "synod"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { quiet } from "../../../services/support.js"

class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
class Pay extends Actor.Message("Pay", { to: Schema.String }) {}
class Credit extends Actor.Message("Credit", { amount: Schema.Int }) {}

const Account = DurableActor.make("Account", {
  messages: [Deposit, Pay, Credit],
  state: Schema.Int,
  initial: () => 0
})

/** Unless `isOpen`, no credit is handled. So the send stays in the outbox, and the reminder stays due. */
const bank = (isOpen: boolean) =>
  DurableActors.layer([Account.on((self) => ({
    Deposit: (balance, { amount }) => Actor.reply(balance + amount, balance + amount),
    Pay: (balance, { to }) => {
      self.send(Account, to, new Credit({ amount: 30 }))
      self.remind("interest", { after: 1 }, new Credit({ amount: 1 }))
      return balance - 30
    },
    Credit: (balance, { amount }) => isOpen ? balance + amount : Effect.never
  }))], { handoverTimeout: 20, lostAfter: "1 second" })

const deposit = (id: string, amount: number, key?: string) =>
  Effect.flatMap(DurableActor.ref(Account, id), DurableActor.ask(new Deposit({ amount }), { key }))

const balances = Effect.all([deposit("ann", 0), deposit("bob", 0)])

describe.skipIf(binaries() === undefined)("an export and an import", () => {
  it.live("keep states, keys, reminders and waiting sends", () =>
    quiet(Effect.gen(function*() {
      const server = yield* Effect.acquireRelease(Effect.promise(() => start()), (one) => Effect.sync(one.stop))
      const folder = fs.mkdtempSync(join(tmpdir(), "synod-move-"))
      yield* Effect.addFinalizer(() => Effect.sync(() => fs.rmSync(folder, { recursive: true })))
      const storeOf = <E>(layer: Layer.Layer<ActorStore.ActorStore, E, Network.Network>) =>
        Effect.map(Layer.build(Layer.provide(layer, Network.layerMemory())), Layer.succeedContext)
      const raft = ActorStore.layerConsensusWith({ partitions: 4 }).pipe(
        Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
        Layer.provide(Storage.layerMemory)
      )
      const [first, last] = [yield* storeOf(raft), yield* storeOf(raft)]
      const postgres = yield* storeOf(
        PostgresActorStore.layerConnect({ ...server, database: "postgres" }, { node: "b", partitions: 4 })
      )
      const file = join(folder, "bank.actors")

      yield* Effect.gen(function*() {
        yield* deposit("ann", 100, "wages")
        yield* Effect.flatMap(DurableActor.ref(Account, "ann"), DurableActor.tell(new Pay({ to: "bob" })))
        expect(yield* Effect.flip(ActorArchive.exportFile(file))).toMatchObject({ reason: "InUse" })
        expect(fs.readdirSync(folder)).toEqual([])
      }).pipe(Effect.provide(Layer.provideMerge(bank(false), first)))
      yield* Effect.provide(ActorArchive.exportFile(file), first)

      // no host starts with the rows of an import that was cut
      const cut = ActorArchive.importStream(Stream.make(fs.readFileSync(file).subarray(0, -1)))
      expect(yield* Effect.flip(Effect.provide(cut, postgres))).toMatchObject({ reason: "Damaged" })
      const refusal = yield* Effect.flatMap(
        DurableActor.ref(Account, "ann"),
        (ann) =>
          Effect.repeat(Effect.flip(DurableActor.ask(ann, new Deposit({ amount: 5 }), { timeout: 300 })), {
            while: ({ message }) => message.includes("no owner")
          })
      ).pipe(Effect.provide(Layer.provide(bank(true), postgres)))
      expect(refusal).toMatchObject({ _tag: "Refused", detail: expect.stringContaining("import") })
      yield* Effect.provide(ActorArchive.importFile(file), postgres)
      yield* Effect.provide(ActorArchive.importStream(Stream.provide(ActorArchive.exportStream, postgres)), last)

      for (const store of [postgres, last]) {
        yield* Effect.gen(function*() {
          expect(yield* deposit("ann", 100, "wages")).toBe(100)
          expect(yield* DurableActors.resume("store")).toBe(true)
          const schedule = Schedule.spaced(10)
          yield* Effect.repeat(balances, {
            until: ([ann, bob]) => ann !== 70 && bob !== 0,
            schedule
          })
          expect(yield* balances).toEqual([71, 30])
          expect(yield* Stream.runHead(DurableActors.reminders)).toEqual(Option.none())
        }).pipe(Effect.provide(Layer.provide(bank(true), store)))
      }
      const missing = ActorArchive.importFile(join(folder, "missing"))
      expect(yield* Effect.flip(Effect.provide(missing, last))).toMatchObject({ reason: "File" })
    })))
})
