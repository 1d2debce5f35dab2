import { Effect, Layer, Option, References } from "effect"
import * as Choice from "synod/core/Choice"
import { StateDisk } from "synod/lab/testing/internal/states/StateDisk"
import * as Network from "synod/network/Network"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { bootstrapStore } from "synod/services/key-value/internal/bootstrap"
import { KeyValue } from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import { Storage } from "synod/storage/Storage"
import { describe, expect, it } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"

describe.each([["raft", Raft.layer], ["multi-paxos", MultiPaxos.layer]] as const)("%s", (algorithm, layer) => {
  /** Restores one key for each node, erases the state of the first one, and reads the key there. */
  const readAfterLoss = (nodes: ReadonlyArray<string>) =>
    simulate(
      Effect.provideService(References.MinimumLogLevel, "None")(Effect.gen(function*() {
        const network = Layer.succeedContext(yield* Layer.build(Network.layerMemory()))
        const start = Effect.fnUntraced(function*(node: string) {
          const disk = new StateDisk(Choice.random(1))
          const storage = Layer.succeed(Storage, disk.under(MemoryDisk.make().storage))
          const options = { node, nodes, cluster: "restored" }
          yield* bootstrapStore({ ...options, algorithm, store: "disk" }, (sink) =>
            Effect.sync(() => {
              sink.begin({ revision: 7 })
              sink.entry({ key: "k", value: "from the backup" })
              return { revision: 7 }
            })).pipe(Effect.provide(storage))
          if (node === nodes[0]) disk.erase()
          return yield* Layer.build(
            DiskKeyValue.layer.pipe(Layer.provide(layer(options)), Layer.provide([storage, network]))
          )
        })
        const [first] = yield* Effect.forEach(nodes, start)
        yield* Effect.sleep("20 seconds")
        return yield* Effect.provide(Effect.flatMap(KeyValue, (store) => store.get("k")), first!)
      })),
      1,
      { allowsDefect: (defect) => String(defect).includes("the node restarts") }
    )

  it("a restored member that loses its state before the first command gets it from the others", async () => {
    expect(await readAfterLoss(["a", "b", "c"])).toEqual(Option.some("from the backup"))
  })

  it("a single node refuses to start without its restored state", async () => {
    await expect(readAfterLoss(["a"])).rejects.toThrow("the latest snapshot needs")
  })
})
