/**
 * The ordinary operation of a Raft cluster. A message arrives at once unless its link is cut, and a timer fires when
 * the story says so.
 */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import { emptyDurable } from "synod/core/Protocol"
import { Recorder } from "synod/core/Recorder"
import type { Vocabulary } from "synod/lab/catalogue/scenarios/RaftKeyValue"
import { machine } from "synod/protocols/key-value/KeyValue"
import * as Config from "synod/protocols/raft/Config"
import * as Raft from "synod/protocols/raft/Raft"
import { Cluster } from "./cluster.js"

/** The terms of the entries in a node's log. */
const log = (cluster: Cluster, id: string): string =>
  [...cluster.of(id).durable.log.entries()].map(({ term }) => term).join(" ")

const open = { _tag: "OpenSession" } as const
const read = { _tag: "Read" } as const
const put = (session: number, sequence: number, value: string) => ({
  _tag: "Propose" as const,
  session,
  sequence,
  lowest: sequence,
  command: { _tag: "Put" as const, key: "k", value }
})
const value = (cluster: Cluster, id: string) => cluster.of(id).machine.get("k")

const beat = (cluster: Cluster, id: string): void => {
  for (let i = 0; i < 3; i++) cluster.fire(id, "heartbeat")
}

describe("an election", () => {
  it("is won by the first node that misses a leader, and the others follow it", () => {
    const cluster = new Cluster("abc")
    cluster.fire("b", "election")
    expect(cluster.leaders).toBe("b")
    expect([cluster.of("a").leader, cluster.of("c").leader]).toEqual(["b", "b"])
  })

  it("does not wait for a silent leader if no other node can lead", () => {
    const config = Config.make({ machine })
    const waits = (members: string) => {
      const out = new Recorder<Vocabulary>(() => 0)
      const protocol = Raft.protocol(config)
      protocol.start({ id: NodeId.make("a"), nodes: [...members].map(NodeId.make) }, emptyDurable(protocol), out)
      return out.effects.flatMap((effect) =>
        effect._tag === "SetTimer" && effect.timer === "election" ? [effect.min] : []
      )
    }
    expect([waits("a"), waits("abc")]).toEqual([[config.heartbeatInterval], [config.electionTimeout]])
  })

  it("does not begin while the others hear a leader, so a node that was cut off returns without a new term", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.part("c", "ab")
    for (let i = 0; i < 5; i++) cluster.fire("c", "election")
    cluster.cut.clear()
    cluster.fire("c", "election")
    beat(cluster, "a")
    expect(cluster.of("c")).toMatchObject({ leader: "a", durable: { term: 1 } })
  })

  it("is lost by a node that lacks a committed entry", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.part("c", "ab")
    cluster.ask("a", open)
    cluster.cut.clear()
    cluster.part("a", "bc")
    expect(cluster.elect("c").leaders).toBe("a")
    expect(cluster.elect("b").leaders).toBe("ab")
  })

  it("is left to the others by a leader that hears no majority: its clients learn that the outcome is unknown", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.part("a", "bc")
    expect(cluster.ask("a", open)).toEqual([])
    cluster.fire("a", "election").fire("a", "election")
    expect(cluster.leaders).toBe("")
    expect(cluster.replies).toEqual([{ _tag: "LeadershipLost" }])
  })
})

describe("the log", () => {
  it("of a leader that was cut off is replaced by that of the next one", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.part("a", "bc")
    for (let i = 0; i < 3; i++) cluster.ask("a", open)
    cluster.elect("b").ask("b", open)
    expect([..."abc"].map((id) => log(cluster, id))).toEqual(["1 1 1 1", "1 2 2", "1 2 2"])
    cluster.cut.clear()
    beat(cluster, "b")
    expect([..."abc"].map((id) => log(cluster, id))).toEqual(["1 2 2", "1 2 2", "1 2 2"])
    expect(cluster.of("a").applied).toBe(3)
  })

  it("of a follower is repaired after the last entry that it shares with the leader", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.ask("a", open)
    cluster.part("c", "ab")
    for (let i = 0; i < 20; i++) cluster.ask("a", open)
    cluster.cut.clear()
    let sent: ReadonlyArray<number> = []
    cluster.loses = (message) => {
      if (message._tag === "Append") sent = sent.concat(message.entries.map((_, i) => message.prevIndex + 1 + i))
      return false
    }
    beat(cluster, "a")
    expect(cluster.of("c").applied).toBe(22)
    expect(sent).toEqual(Array.from({ length: 20 }, (_, i) => i + 3))
  })
})

describe("an entry of an earlier term (figure 8 of the paper)", () => {
  /** The entry 2 of term 1 is at a and b. The leader e of term 2 has another entry 2. Then a leads in term 3. */
  const figure8 = (): Cluster => {
    const cluster = new Cluster("abcde", "", {}, { maxEntriesPerMessage: 1 }).elect("a")
    cluster.part("a", "cde")
    cluster.ask("a", open)
    cluster.loses = ({ _tag }) => _tag === "Append"
    cluster.elect("e")
    cluster.cut.clear()
    cluster.part("e", "abcd")
    cluster.fire("a", "heartbeat").elect("a") // it learns that it no longer leads, and starts an election
    expect([..."abcde"].map((id) => log(cluster, id))).toEqual(["1 1 3", "1 1", "1", "1", "1 2"])
    return cluster
  }

  it("is not committed when a majority has it, because a later leader may still replace it", () => {
    const cluster = figure8()
    cluster.part("a", "b") // it has the entry
    cluster.loses = (message) =>
      message._tag === "Append" && message.entries[0]?.term === 3 && log(cluster, "d") === "1 1"
    beat(cluster, "a")
    expect([..."abcd"].map((id) => log(cluster, id))).toEqual(["1 1 3", "1 1", "1 1", "1 1"])
    expect(cluster.of("a").commit).toBe(1)
    cluster.cut.clear()
    cluster.part("a", "bcde")
    cluster.fire("e", "heartbeat").elect("e")
    beat(cluster, "e")
    expect([..."bcde"].map((id) => log(cluster, id))).toEqual(["1 2 4", "1 2 4", "1 2 4", "1 2 4"])
  })

  it("is committed together with the first entry of the leader's own term", () => {
    const cluster = figure8()
    cluster.loses = () => false
    beat(cluster, "a")
    expect(cluster.of("a").commit).toBe(3)
    cluster.cut.clear()
    cluster.part("a", "bcde")
    cluster.fire("e", "heartbeat").elect("e")
    expect(cluster.of("e").role._tag).not.toBe("Leader")
  })
})

describe("a read", () => {
  it("sees every command that was answered before, at any node", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.ask("a", open)
    cluster.ask("b", put(2, 1, "new"))
    expect(cluster.ask("c", read)).toEqual([{ _tag: "Readable", index: 3 }])
    expect(value(cluster, "c")).toBe("new")
  })

  it("has no answer from a leader that was replaced without its knowledge", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.part("a", "bc")
    cluster.elect("b")
    expect(cluster.leaders).toBe("ab")
    expect(cluster.ask("a", read)).toEqual([])
    cluster.cut.clear()
    beat(cluster, "b")
    expect(cluster.replies).toEqual([{ _tag: "NotLeader", leader: undefined }])
  })

  it("waits at a new leader until an entry of its own term is committed", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.loses = ({ _tag }) => _tag === "Append"
    cluster.elect("b")
    expect(cluster.ask("b", read)).toEqual([])
    cluster.loses = () => false
    beat(cluster, "b")
    expect(cluster.replies).toEqual([{ _tag: "Readable", index: 2 }])
  })
})

describe("a command", () => {
  it("that is sent again to the next leader is executed once", () => {
    const cluster = new Cluster("abc").elect("a")
    cluster.ask("a", open)
    const [first] = cluster.ask("a", put(2, 1, "one"))
    cluster.ask("a", put(2, 2, "two"))
    cluster.part("a", "bc")
    cluster.elect("b")
    expect(cluster.ask("b", { ...put(2, 1, "one"), lowest: 1 })).toEqual([{ _tag: "SessionSuperseded" }])
    expect(cluster.ask("b", put(2, 2, "two"))).toMatchObject([{ _tag: "Applied", index: 4 }])
    expect(first).toMatchObject({ _tag: "Applied", index: 3 })
    expect(value(cluster, "b")).toBe("two")
  })
})

describe("a snapshot", () => {
  const options = { snapshotEvery: 4, snapshotTail: 0 }

  it("replaces the log before it, and a node starts from both", () => {
    const cluster = new Cluster("abc", "", {}, options).elect("a")
    cluster.ask("a", open)
    for (let i = 1; i < 5; i++) cluster.ask("a", put(2, i, `value ${i}`))
    beat(cluster, "a")
    const { log, snapshot } = cluster.of("b").durable
    expect([snapshot?.index, log.floor, log.last]).toEqual([4, 4, 6])
    cluster.boot("b")
    expect([cluster.of("b").applied, value(cluster, "b")]).toEqual([4, "value 2"])
    beat(cluster, "a")
    expect([cluster.of("b").applied, value(cluster, "b")]).toEqual([6, "value 4"])
  })

  it("is sent to a follower that needs entries which the leader has removed", () => {
    const cluster = new Cluster("abc", "", {}, options).elect("a")
    cluster.part("c", "ab")
    cluster.ask("a", open)
    for (let i = 1; i < 10; i++) cluster.ask("a", put(2, i, `value ${i}`))
    cluster.cut.clear()
    beat(cluster, "a")
    expect(cluster.of("c").durable.snapshot?.index).toBe(cluster.of("a").durable.snapshot?.index)
    expect([cluster.of("c").applied, value(cluster, "c")]).toEqual([11, "value 9"])
  })
})

describe("a node that joins", () => {
  const join = (id: string) => ({
    _tag: "ChangeMembership" as const,
    id: `add ${id}`,
    changes: [{ _tag: "AddVoter" as const, id: NodeId.make(id) }]
  })

  it("receives the whole log and counts from then on: it replaces a member that fails", () => {
    const cluster = new Cluster("abc", "d").elect("a")
    cluster.ask("a", open)
    cluster.ask("a", put(2, 1, "old"))
    expect(cluster.ask("a", join("d"))).toMatchObject([{ _tag: "MembershipChanged" }])
    beat(cluster, "a")
    expect(value(cluster, "d")).toBe("old")
    cluster.part("c", "abd")
    expect(cluster.ask("a", put(2, 2, "new"))).toMatchObject([{ _tag: "Applied" }])
    cluster.part("b", "ad")
    expect(cluster.ask("a", put(2, 3, "not by two of four"))).toEqual([])
  })
})
