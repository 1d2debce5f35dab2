/** Effect may suspend a fiber between its look at a condition and its wait. An event in between must still wake it. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import * as BulkFrames from "synod/network/BulkFrames"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import { DistributedLock } from "synod/services/DistributedLock"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import { Feed } from "../../src/services/consensus/internal/replica/client/Feed.js"
import { Listeners } from "../../src/services/consensus/internal/replica/listeners.js"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]
const options = { seeds: scaled(4, 8), preemption: 1, reduceFor: 0 }

const rounds = <E, R>(round: Effect.Effect<unknown, E, R>) =>
  Effect.repeat(Effect.delay(Effect.timeout(round, "1 second"), 1), { times: 40 })
const someTurns = Effect.flatMap(
  Random.nextIntBetween(0, 8, { halfOpen: true }),
  (turns) => Effect.repeat(Effect.yieldNow, { times: turns })
)

it.sim(
  "a watch gets the last command",
  options,
  rounds(Effect.gen(function*() {
    const feed = new Feed(8)
    const watcher = yield* Effect.forkChild(Stream.runHead(feed.watch(1)))
    yield* someTurns
    const result = { revision: 1, executed: 1, results: [0] }
    feed.push({ index: 1, command: { commands: [0], bytes: [] }, result } as never)
    yield* Fiber.join(watcher)
  }))
)

it.sim(
  "the owner of a lock gets it again when its last fiber has left",
  options,
  rounds(Effect.scoped(Effect.gen(function*() {
    const withLock = (yield* DistributedLock).withLock("x", { timeout: "1 minute" })
    const inside = yield* Latch.make()
    const straggler = withLock(() => Effect.andThen(inside.open, Effect.repeat(someTurns, { times: 1 })))
    yield* withLock(() => Effect.andThen(Effect.forkScoped(straggler), inside.await))
    yield* withLock(() => Effect.void)
  }))).pipe(Effect.provide(DistributedLock.layerMemory))
)

it.sim(
  "a flush of bulk frames ends with the last acknowledgement",
  { ...options, seeds: 30 },
  Effect.gen(function*() {
    const join = (node: NodeId.NodeId) =>
      BulkFrames.join({ node, header: Codec.fromSchema(Schema.String), receive: () => Effect.void })
    const [bulk] = [yield* join(a), yield* join(b)]
    yield* rounds(Effect.all([bulk.send(b, "", new Uint8Array(1)), bulk.flush(b)]))
  }).pipe(Effect.provide(Network.layerMemory()))
)

it.sim(
  "a checkpoint in memory ends when its frames are durable",
  options,
  rounds(Effect.scoped(Effect.gen(function*() {
    const disk = MemoryDisk.make({ sync: "manual" })
    const journal = yield* disk.storage.open({ node: a, cluster: "test" })
    const upTo = journal.unsafeAppend([new Uint8Array(1)], () => {})
    const checkpoint = yield* Effect.forkChild(journal.checkpoint(new Uint8Array(1), upTo))
    yield* Effect.yieldNow
    disk.sync(a)
    yield* Fiber.join(checkpoint)
  })))
)

it.sim(
  "a stream of events delivers the last one",
  options,
  Effect.gen(function*() {
    const listeners = new Listeners<Latch.Latch>()
    yield* Effect.forkChild(Stream.runForEach(listeners.stream, (arrived) => arrived.open))
    yield* rounds(Effect.repeat(
      Effect.gen(function*() {
        const arrived = yield* Effect.andThen(someTurns, Latch.make())
        listeners.tell(arrived)
        yield* arrived.await
      }),
      { times: 3 }
    ))
  })
)
