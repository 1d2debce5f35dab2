/** When the nodes of Paxos Commit may forget a transaction. */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import { requestId } from "synod/core/Protocol"
import { Recorder } from "synod/core/Recorder"
import * as Durable from "synod/protocols/paxos-commit/Durable"
import { protocol } from "synod/protocols/paxos-commit/PaxosCommit"
import type { Message, Reply, State, Words } from "synod/protocols/paxos-commit/Words"

const nodes = ["a", "b", "c", "d", "e"].map(NodeId.make)
const [a, b, c, d, e] = nodes as [NodeId.NodeId, NodeId.NodeId, NodeId.NodeId, NodeId.NodeId, NodeId.NodeId]
const transaction = "a:1:1"

/**
 * Five nodes, of which a, b and c accept what a coordinates. Messages arrive immediately, unless their receiver is
 * disconnected.
 */
class World {
  readonly states = new Map<NodeId.NodeId, State>()
  readonly replies: Array<Reply> = []
  readonly away = new Set<NodeId.NodeId>()
  readonly told: Array<string> = []
  /** Its coordinator leads at the first timeout. With a longer timeout it would first repeat its request. */
  private readonly node = protocol({ f: 1, carriesOut: true, voteTimeout: 500, voteInterval: 500 })
  private readonly flight: Array<{ from: NodeId.NodeId; to: NodeId.NodeId; message: Message }> = []

  constructor() {
    for (const id of nodes) this.step(id, (out) => this.node.start({ id, nodes }, Durable.empty, out))
  }

  private step(id: NodeId.NodeId, handle: (out: Recorder<Words>) => State): void {
    const out = new Recorder<Words>(() => 0)
    this.states.set(id, handle(out))
    for (const effect of out.effects) {
      if (effect._tag === "Send") this.flight.push({ from: id, to: effect.to, message: effect.message })
      if (effect._tag === "Reply") this.replies.push(effect.reply)
      if (effect._tag === "Emit" && effect.event._tag === "Decided") this.told.push(`${id}: ${effect.event.decision}`)
    }
  }

  request(id: NodeId.NodeId, request: Words["request"]): void {
    this.step(id, (out) => this.node.onRequest!(this.states.get(id)!, requestId(1, this.replies.length), request, out))
  }

  restart(id: NodeId.NodeId): void {
    this.step(id, (out) => this.node.start({ id, nodes }, this.states.get(id)!.durable, out))
  }

  fire(id: NodeId.NodeId, name: "vote" | "lead"): void {
    this.step(id, (out) => this.node.onTimer!(this.states.get(id)!, [name, transaction], out))
  }

  hear(to: NodeId.NodeId, from: NodeId.NodeId, message: Message): void {
    this.flight.push({ from, to, message })
    this.deliver()
  }

  /** Delivers all messages, or only as long as the next one satisfies a condition. */
  deliver(isNext: (message: Message) => boolean = () => true): void {
    while (this.flight.length > 0 && isNext(this.flight[0]!.message)) {
      const { from, message, to } = this.flight.shift()!
      if (this.away.has(from) || this.away.has(to)) continue
      this.step(to, (out) => this.node.onMessage(this.states.get(to)!, from, message, out))
    }
  }

  /** Completes other transactions at a node until it has forgotten as much as it may. */
  age(id: NodeId.NodeId): void {
    const state = this.states.get(id)!
    let durable = state.durable
    for (let i = 0; i <= 2 * Durable.remembered; i++) {
      durable = Durable.fold(durable, { _tag: "Outcome", transaction: `${i}`, decision: "commit", isOver: true })
    }
    this.states.set(id, { ...state, durable })
  }
}

describe("Paxos Commit does not forget too early", () => {
  it("participants that voted yes and were absent for a long time do not commit an aborted transaction", () => {
    const world = new World()
    for (const id of [d, e]) world.request(id, { _tag: "Vote", transaction, yes: true })
    world.request(a, { _tag: "Begin", transaction, participants: [d, e] })
    world.deliver(({ _tag }) => _tag === "Prepare")
    // their promises are on disk, and no message about them has arrived
    for (const id of [d, e]) world.away.add(id)
    world.deliver()
    world.fire(a, "lead")
    world.deliver()
    expect(world.replies).toMatchObject([{ _tag: "Decided", decision: "abort" }])
    for (const id of [a, b, c]) world.age(id)
    world.away.clear()
    for (const id of [d, e]) world.fire(id, "vote")
    world.deliver()
    for (const id of [a, b, c]) world.fire(id, "lead")
    world.deliver()
    expect([d, e].map((id) => Durable.outcome(world.states.get(id)!.durable, transaction))).toEqual(["abort", "abort"])
    expect(nodes.map((id) => world.states.get(id)!.open.size)).toEqual([0, 0, 0, 0, 0])
  })

  it("a late yes does not commit an abort that the acceptors have forgotten", () => {
    const world = new World()
    for (const id of [d, e]) world.request(id, { _tag: "Vote", transaction, yes: true })
    world.request(a, { _tag: "Begin", transaction, participants: [d, e] })
    world.deliver(({ _tag }) => _tag === "Prepare")
    world.away.add(e)
    world.deliver()
    world.fire(a, "lead")
    world.deliver()
    for (const id of [a, b, c]) world.age(id)
    world.away.clear()
    world.fire(e, "vote")
    const roster = { coordinator: a, participants: [d, e] }
    for (const id of [a, b, c]) world.hear(id, d, { _tag: "Yes", transaction, roster })
    world.fire(a, "lead")
    world.deliver()
    expect(world.told).toEqual(["d: abort", "e: abort"])
  })

  it("a participant neither prepares nor aborts a commit that it has forgotten", () => {
    const world = new World()
    world.request(d, { _tag: "Vote", transaction, yes: true })
    world.request(a, { _tag: "Begin", transaction, participants: [d] })
    world.deliver()
    world.request(d, { _tag: "Done", transaction })
    world.age(d)
    world.hear(d, a, { _tag: "Prepare", transaction, participants: [d] })
    world.request(d, { _tag: "Recovered", transactions: [transaction] })
    expect([world.told, world.states.get(d)!.asked.size]).toEqual([["d: commit"], 0])
  })

  it("a commit is kept until the store has executed it, for any number of later transactions", () => {
    const world = new World()
    for (const id of [d, e]) world.request(id, { _tag: "Vote", transaction, yes: true })
    world.request(a, { _tag: "Begin", transaction, participants: [d, e] })
    world.deliver()
    world.request(e, { _tag: "Done", transaction })
    world.deliver()
    expect(world.states.get(a)!.open.size).toBe(1)
    world.age(d)
    world.told.length = 0
    world.restart(d)
    world.request(d, { _tag: "Recovered", transactions: [transaction] })
    expect(world.told).toEqual(["d: commit", "d: commit"])
    world.request(d, { _tag: "Done", transaction })
    world.deliver()
    expect(nodes.map((id) => world.states.get(id)!.open.size)).toEqual([0, 0, 0, 0, 0])
  })
})
