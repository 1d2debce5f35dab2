// An ActorNode beside, above and below a lock that has its own network, storage and Raft. Neither takes those of the other.
import { Console, Effect, Layer, Logger, LogLevel, Schema } from "effect"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Actor, ActorNode, DurableActor, Network, Raft, Storage } from "synod/durable"
import * as FaultInjection from "synod/network/FaultInjection"
import * as DistributedLock from "synod/services/DistributedLock"

class Add extends Actor.Request("Add", { success: Schema.Int }) {}
const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
const add = Effect.flatMap(DurableActor.ref(Counter, "one"), DurableActor.ask(new Add()))

const folder = mkdtempSync(join(tmpdir(), "synod-program-"))
const timeout = "40 seconds"

const ownStack = Raft.layer({ node: "a", nodes: ["a"], timeout }).pipe(
  Layer.provideMerge(Layer.merge(Network.layerMemory(), Storage.layerFile({ directory: join(folder, "locks") })))
)
const locks = Layer.provideMerge(DistributedLock.layer(), ownStack)

let lastToken = -1n
const locked = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.flatMap(DistributedLock.DistributedLock, (lock) =>
    lock.withLock("report")(({ token }) => {
      if (token <= lastToken) return Effect.die("the lock has lost its data")
      lastToken = token
      return effect
    }))

const settings = { data: join(folder, "actors"), partitions: 2, timeout } as const
const node = ActorNode.layer([Counter.on({ Add: (n) => Actor.reply(n + 1, n + 1) })], settings)
const lockingNode = ActorNode.layer([
  Counter.on({ Add: (n) => Effect.orDie(locked(Effect.succeed(Actor.reply(n + 1, n + 1)))) })
], settings)

const show = (name: string) => (value: unknown) => Console.log(`${name}: ${value}`)

/** The lock works only if it has got the storage of its own stack, and the node has not replaced it. */
const lockAfter = (first: typeof node) => Layer.provideMerge(DistributedLock.layer(), Layer.provideMerge(first, ownStack))

const deadNetwork = Layer.provide(FaultInjection.layer({ faults: { loss: 1 } }), Network.layerMemory())

const services = Effect.all([Effect.serviceOption(Network.Network), Effect.serviceOption(Storage.Storage)])

const program = Effect.gen(function*() {
  yield* locked(add).pipe(Effect.provide(Layer.merge(locks, node)), Effect.flatMap(show("beside")))
  yield* locked(add).pipe(Effect.provide(Layer.merge(node, locks)), Effect.flatMap(show("beside, swapped")))
  yield* add.pipe(Effect.provide(Layer.provide(lockingNode, locks)), Effect.flatMap(show("above")))
  yield* locked(add).pipe(Effect.provide(lockAfter(node)), Effect.flatMap(show("between")))
  yield* locked(add).pipe(Effect.provide(Layer.provideMerge(locks, node)), Effect.flatMap(show("below")))
  yield* add.pipe(Effect.provide(Layer.provide(node, deadNetwork)), Effect.flatMap(show("on a dead network")))
  yield* add.pipe(Effect.provide(node), Effect.flatMap(show("alone")))
  yield* locked(Effect.succeed("held")).pipe(Effect.provide(locks), Effect.flatMap(show("the lock alone")))
  yield* show("a network or a storage from the node")((yield* Effect.provide(services, node)).some(({ _tag }) => _tag === "Some"))
  for (const name of ["actors", "locks"]) {
    yield* show(`journals of ${name}`)(readdirSync(join(folder, name)).filter((file) => file.startsWith("journal-")))
  }
})

await Effect.runPromise(Logger.withMinimumLogLevel(program, LogLevel.None))
  .finally(() => rmSync(folder, { recursive: true }))
/* prints
beside: 1
beside, swapped: 2
above: 3
between: 4
below: 5
on a dead network: 6
alone: 7
the lock alone: held
a network or a storage from the node: false
journals of actors: journal-actor-store
journals of locks: journal-locks
*/
