import { assert, describe, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { Log } from "synod/core/Log"
import type { Vocabulary as MultiPaxosWords } from "synod/lab/catalogue/scenarios/MultiPaxosKeyValue"
import type { Vocabulary as RaftWords } from "synod/lab/catalogue/scenarios/RaftKeyValue"
import { machine } from "synod/protocols/key-value/KeyValue"
import * as MultiPaxosConfig from "synod/protocols/multi-paxos/Config"
import * as MultiPaxos from "synod/protocols/multi-paxos/MultiPaxos"
import * as RaftConfig from "synod/protocols/raft/Config"
import * as Raft from "synod/protocols/raft/Raft"
import { tailFloor } from "synod/protocols/replication/Limits"
import { Replicas } from "../replicas.js"

describe("the length of a replicated log", () => {
  it("after a snapshot is as long as both limits permit", async () => {
    const drawn = FastCheck.record({
      sizes: FastCheck.array(FastCheck.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 30 }),
      snapshotTail: FastCheck.nat(40),
      snapshotTailBytes: FastCheck.nat(120)
    })
    await FastCheck.assert(FastCheck.property(drawn, ({ sizes, snapshotTail, snapshotTailBytes }) => {
      let log = Log.empty<{ readonly term: number; readonly size: number }>()
      for (const size of sizes) log = log.append({ term: 1, size })
      const floor = tailFloor(log, log.last, { snapshotTail, snapshotTailBytes }, ({ size }) => size)
      const bytesFrom = (from: number): number => sizes.slice(from).reduce((all, size) => all + size, 0)
      const fits = (from: number): boolean => log.last - from <= snapshotTail && bytesFrom(from) <= snapshotTailBytes
      assert.isTrue(fits(floor))
      assert.isTrue(floor === 0 || !fits(floor - 1))
    }))
  })

  const bounds = { machine, snapshotEvery: 8, snapshotTail: 6, snapshotTailBytes: 50 } // an entry without a command has 24 bytes
  it("is limited in Raft", () => {
    const node = new Replicas<RaftWords>(Raft.protocol(RaftConfig.make(bounds)), "flush", "a")
    node.fire("a", "election")
    for (let i = 0; i < 7; i++) node.ask("a", { _tag: "OpenSession" })
    assert.strictEqual(node.of("a").durable.log.last, 8)
    assert.strictEqual(node.of("a").durable.log.floor, 6)
  })

  it("is limited in Multi-Paxos", () => {
    const node = new Replicas<MultiPaxosWords>(MultiPaxos.protocol(MultiPaxosConfig.make(bounds)), "flush", "a")
    while (node.leaders === "") node.fire("a", "beat")
    for (let i = 0; i < 7; i++) node.ask("a", { _tag: "OpenSession" })
    assert.strictEqual(node.of("a").durable.log.last, 8)
    assert.strictEqual(node.of("a").durable.log.floor, 6)
  })
})
