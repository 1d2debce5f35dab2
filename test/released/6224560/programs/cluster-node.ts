// Five services on one ClusterNode, which starts twice on the same folder.
import { Console, Context, Effect, Layer, Logger, LogLevel, Option, Schema } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import {
  Actor,
  ActorNode,
  ClusterNode,
  DistributedLock,
  DurableActor,
  KeyValue,
  ReplicatedStateMachine,
  TransactionalStore,
  TwoPhaseCommit
} from "synod/cluster"

class Guests extends ReplicatedStateMachine.Tag<Guests>()("guests", {
  command: Schema.String,
  result: Schema.Int,
  state: Schema.Array(Schema.String),
  initial: [],
  apply: (guests, guest) => [[...guests, guest], guests.length + 1]
}) {}

class Ring extends Actor.Request("Ring", { success: Schema.Int }) {}
const Bell = DurableActor.make("Bell", { messages: [Ring], state: Schema.Int, initial: () => 0 })
  .on({ Ring: (count) => Actor.reply(count + 1, count + 1) })

class Books extends Context.Tag("Books")<Books, Record<"rooms" | "till", TransactionalStore.TransactionalStore>>() {}
const books = Layer.scoped(
  Books,
  Effect.all({ rooms: TransactionalStore.make({ name: "rooms" }), till: TransactionalStore.make({ name: "till" }) })
)

const data = mkdtempSync(join(tmpdir(), "synod-program-"))
const timeout = "2 minutes"
const commit = Effect.map(Books, (all) => TwoPhaseCommit.layer({ participants: Object.values(all), prepareTimeout: timeout }))
const main = Layer.provideMerge(
  Layer.mergeAll(
    KeyValue.layer,
    Guests.layer,
    DistributedLock.layer({ lease: timeout }),
    Layer.provideMerge(Layer.unwrapEffect(commit), books),
    ActorNode.layer([Bell], { partitions: 2, timeout })
  ),
  ClusterNode.layer({ id: "hotel", data, replicas: { timeout } })
)

let lastToken = -1n
const visit = (guest: string) =>
  Effect.gen(function*() {
    yield* Console.log(`${guest} at ${yield* ClusterNode.name} of ${yield* ClusterNode.members}`)
    // closing the Scope waits for the release
    const { token } = yield* Effect.scoped(DistributedLock.acquire("desk"))
    yield* Console.log(`  a higher token: ${token > lastToken}`)
    lastToken = token
    yield* Console.log(`  after: ${Option.getOrNull(yield* KeyValue.get("last"))}`)
    yield* KeyValue.put("last", guest)
    const guests = yield* Guests
    yield* Console.log(`  guest ${yield* guests.propose(guest)} of ${yield* guests.read((all) => all)}`)
    yield* Console.log(`  rings: ${yield* DurableActor.ask(yield* DurableActor.ref(Bell, "door"), new Ring())}`)
    const { rooms, till } = yield* Books
    const outcome = yield* TwoPhaseCommit.run([
      TwoPhaseCommit.enlist(rooms, [{ _tag: "Expect", key: "1", value: undefined }, { _tag: "Put", key: "1", value: guest }]),
      TwoPhaseCommit.enlist(till, [{ _tag: "Add", key: "cents", amount: 90 }])
    ], { await: "allAcked" })
    const [room, cents] = [yield* rooms.get("1"), yield* till.get("cents")].map(Option.getOrNull)
    yield* Console.log(`  ${outcome._tag}: ${room} has paid ${cents}`)
    yield* Console.log(`  live: ${(yield* ClusterNode.health).isLive}`)
  })

const program = Effect.forEach(["ann", "bob"], (guest) => Effect.provide(visit(guest), main))
await Effect.runPromise(Logger.withMinimumLogLevel(program, LogLevel.None))
  .finally(() => rmSync(data, { recursive: true }))
/* prints
ann at hotel of hotel
  a higher token: true
  after: null
  guest 1 of ann
  rings: 1
  Committed: ann has paid 90
  live: true
bob at hotel of hotel
  a higher token: true
  after: ann
  guest 2 of ann,bob
  rings: 2
  Aborted: ann has paid 90
  live: true
*/
