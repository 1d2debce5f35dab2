/** A restart outlives a slow disk, and a node that cannot restart says why. */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Protocol from "synod/core/Protocol"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as ProtocolNode from "synod/node/ProtocolNode"
import { haltOf } from "synod/services/internal/replica/status/obstacle"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { StorageLocked } from "synod/storage/StorageError"
import { going, quiet } from "../services/support.js"
import { a } from "./support.js"

type Sum = Protocol.Types<{ state: number; request: number; reply: number; record: number; durable: number }>

const protocol = Protocol.make<Sum>({
  name: "sum",
  durable: { empty: 0, fold: (total, by) => total + by },
  start: (_, total) => total,
  onMessage: (total) => total,
  onRequest: (total, id, by, out) => {
    out.persist(by)
    out.reply(id, total + by)
    return total + by
  }
})
const number = Codec.fromSchema(Schema.Number)
const codecs = { message: Codec.fromSchema(Schema.Never), record: number, durable: number }

it.scoped.each([6, 60])("a node restarts after its pages took %i seconds to close", (seconds) =>
  quiet(going(
    Effect.gen(function*() {
      let delay = 1_000 * seconds
      const onOpen = () => Effect.addFinalizer(() => Effect.sleep(delay))
      const node = yield* ProtocolNode.make({ protocol, node: a, nodes: [a], cluster: "test", codecs, onOpen })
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

it("the problem of a node names the failure that has ended its restarts", () => {
  const locked = new StorageLocked({ file: "data", pid: 1 })
  assert.include(haltOf({ _tag: "Failed", cause: Cause.fail(locked) }), locked.message)
  assert.include(haltOf({ _tag: "Failed", cause: Cause.die("a text") }), "a text")
})
