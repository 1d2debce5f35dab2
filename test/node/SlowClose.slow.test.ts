/** A restart and a stop wait for a slow disk, and a node that cannot restart says why. */
import { assert, describe, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Network from "synod/network/Network"
import * as ProtocolNode from "synod/node/ProtocolNode"
import { haltOf } from "synod/services/consensus/internal/replica/status/obstacle"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { StorageLocked } from "synod/storage/StorageError"
import { going, quiet } from "../services/support.js"
import { sumOptions } from "./sum.js"
import { a } from "./support.js"

it.effect.each([6, 60])("a node restarts after its pages took %i seconds to close", (seconds) =>
  quiet(going(
    Effect.gen(function*() {
      let delay = 1_000 * seconds
      const onOpen = () => Effect.addFinalizer(() => Effect.sleep(delay))
      const node = yield* ProtocolNode.make({ ...sumOptions, onOpen })
      yield* node.request(3)
      yield* node.crash(new Error("told to"))
      assert.strictEqual(yield* node.request(4), 7)
      delay = 0
    }).pipe(
      Effect.scoped,
      Effect.provide(ActorSystem.layer({ node: a })),
      Effect.provideService(Storage.Storage, MemoryDisk.make().storage),
      Effect.provide(Network.layerMemory())
    )
  )))

/** Runs a story with one disk and one actor system. Returns the warnings. */
const onOneDisk = (story) => {
  const warnings: Array<string> = []
  const logger = Logger.make(({ message }) => void warnings.push(String(message)))
  return going(story.pipe(
    Effect.provide(ActorSystem.layer({ node: a })),
    Effect.provideService(Storage.Storage, MemoryDisk.make().storage),
    Effect.provide(Network.layerMemory()),
    Effect.provide(Logger.layer([logger])),
    Effect.as(warnings)
  ))
}

const start = (onOpen?, channel?) => ProtocolNode.make({ ...sumOptions, onOpen, channel })
const closingFor = (millis: number) => () => Effect.addFinalizer(() => Effect.sleep(millis))
const add = (by: number, onOpen?) => Effect.scoped(Effect.flatMap(start(onOpen), (node) => node.request(by)))

describe("a node can start again at once, although its files took 20 seconds to close", () => {
  it.effect("after its Scope has closed", () =>
    onOneDisk(Effect.gen(function*() {
      yield* add(3, closingFor(20_000))
      assert.strictEqual(yield* add(4), 7)
    })))

  it.effect("after a start that has failed", () =>
    onOneDisk(Effect.gen(function*() {
      yield* Effect.flip(add(3, () => Effect.andThen(closingFor(20_000)(), Effect.die("told to"))))
      assert.strictEqual(yield* add(4), 4)
    })))

  it.effect("after a stop that came while a restart was opening the journal", () =>
    onOneDisk(Effect.gen(function*() {
      const storage = yield* Storage.Storage
      let millis = 0
      // like the journal of a file, it holds the lock before the Scope of the node knows of it
      const recovery = (whose) => Effect.scoped(Effect.tap(storage.open(whose), () => Effect.sleep(millis)))
      const open = (whose) => Effect.uninterruptible(Effect.andThen(recovery(whose), storage.open(whose)))
      yield* Effect.scoped(Effect.gen(function*() {
        const node = yield* Effect.provideService(start(), Storage.Storage, { ...storage, open })
        yield* node.request(3)
        millis = 20_000
        yield* node.crash(new Error("told to"))
        yield* Effect.sleep(100)
      }))
      assert.strictEqual(yield* add(4), 7)
    })))
})

it.effect("a stop gives up on files that do not close, and says so", () =>
  onOneDisk(Effect.gen(function*() {
    yield* add(3, closingFor(60_000))
    assert.strictEqual((yield* Effect.flip(add(4)))._tag, "StorageLocked")
    yield* Effect.sleep(40_000)
    assert.strictEqual(yield* add(4), 7)
  })).pipe(
    Effect.map((warnings) =>
      assert.match(warnings.join("\n"), /sum on node a has stopped, but its disk has not closed/)
    )
  ))

it.effect("the journals of one disk share the wait of a stop", () =>
  onOneDisk(Effect.gen(function*() {
    const three = Effect.scoped(Effect.forEach(["x", "y", "z"], (channel) => start(closingFor(40_000), channel)))
    const [time] = yield* Effect.timed(three)
    assert.closeTo(Duration.toSeconds(time), 25 + 5 + 5, 1)
    yield* Effect.sleep(40_000)
    yield* add(3, closingFor(20_000))
    assert.strictEqual(yield* add(4), 7)
  })))

it("the problem of a node names the failure that has ended its restarts", () => {
  const locked = new StorageLocked({ file: "data", pid: 1 })
  assert.include(haltOf({ _tag: "Failed", cause: Cause.fail(locked) }), locked.message)
  assert.include(haltOf({ _tag: "Failed", cause: Cause.die("a text") }), "a text")
})
