/** Which node takes over the log, and from which node it gets the missing entries. */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type { Vocabulary } from "synod/lab/catalogue/scenarios/MultiPaxosKeyValue"
import { machine } from "synod/protocols/key-value/KeyValue"
import * as Config from "synod/protocols/multi-paxos/Config"
import * as MultiPaxos from "synod/protocols/multi-paxos/MultiPaxos"
import { Replicas } from "../replicas.js"

const entry = { _tag: "OpenSession" } as const

const config = Config.make({ machine })

class Cluster extends Replicas<Vocabulary> {
  constructor(of = config) {
    super(MultiPaxos.protocol(of), "flush", "abc")
  }

  /** Runs this number of beats at each of these nodes. */
  go(beats: number, ids: string): this {
    for (let beat = 0; beat < beats; beat++) for (const id of ids) this.fire(id, "beat")
    return this
  }
}

describe("a new leader of Multi-Paxos", () => {
  it("adopts the log from another node if the first source crashes", () => {
    const nodes = new Cluster().go(2, "abc")
    expect(nodes.leaders).toBe("a")
    nodes.part("a", "c")
    expect(nodes.ask("a", entry)).toHaveLength(1) // only c does not have it
    const { last } = nodes.of("a").durable.log
    expect(nodes.of("c").durable.log.last).toBe(last - 1)
    nodes.cut.clear()
    nodes.loses = ({ _tag }) => _tag === "Suffix"
    nodes.ask("a", { _tag: "TransferLeadership", to: NodeId.make("c") })
    expect(nodes.of("c").role).toMatchObject({ _tag: "Preparing", source: "a" })
    nodes.loses = () => false
    nodes.part("a", "bc")
    nodes.go(2 * config.patience, "bc")
    expect(nodes.of("c").role._tag).toBe("Leader")
    expect(nodes.of("c").decided).toBe(last + 1) // and the seal
  })
  it("learns that a node has promised a later ballot, even if it can only send it an image", () => {
    const nodes = new Cluster(Config.make({ machine, maxInflight: 1, snapshotEvery: 4, snapshotTail: 1 })).go(2, "abc")
    nodes.loses = ({ _tag }) => _tag === "Prepare"
    nodes.ask("a", { _tag: "TransferLeadership", to: NodeId.make("c") })
    expect(nodes.of("c").durable.promised).toBeGreaterThan(nodes.of("a").durable.promised)
    nodes.loses = () => false
    nodes.part("c", "ab")
    for (let i = 0; i < 20; i++) nodes.ask("a", entry)
    nodes.go(2 * config.patience, "abc")
    expect(nodes.of("a").role).toMatchObject({ _tag: "Leader", progress: [["b", {}], ["c", { mode: "image" }]] })
    nodes.cut.clear()
    nodes.go(4 * config.patience, "abc")
    expect(nodes.of("c").decided).toBe(nodes.of("a").decided)
  })
})

describe("a follower of Multi-Paxos that restarts with more entries than a window holds", () => {
  it.each([false, true])("learns again that they are decided; a window is lost: %s", (isLost) => {
    const nodes = new Cluster(Config.make({ machine, maxInflight: 2, maxEntriesPerMessage: 1 })).go(2, "abc")
    for (let i = 0; i < 10; i++) nodes.ask("a", entry)
    nodes.boot("c")
    nodes.loses = (message) => isLost && message._tag === "Accept" && [1, 2].includes(message.prevIndex)
    nodes.go(1, "abc")
    nodes.loses = () => false
    nodes.go(2, "abc")
    expect(nodes.of("c").decided).toBe(nodes.of("a").decided)
  })
})
