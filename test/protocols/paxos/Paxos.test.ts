/** Single-decree Paxos: its laws step by step, and every reachable state of small systems. */
import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import { requestId } from "synod/core/Protocol"
import { Recorder } from "synod/core/Recorder"
import type { Options } from "synod/lab/catalogue/checked/Paxos"
import { paxos } from "synod/lab/catalogue/checked/Paxos"
import { checkSystem } from "synod/lab/checker/Checker"
import * as Ballot from "synod/protocols/paxos/Ballot"
import * as Paxos from "synod/protocols/paxos/Paxos"
import type { Rules } from "synod/protocols/paxos/Rules"
import { published } from "synod/protocols/paxos/Rules"
import type { Message, Paxos as Words, State } from "synod/protocols/paxos/Types"

const nodes = ["a", "b", "c"].map(NodeId.make)
const [a, b, c] = nodes as [NodeId.NodeId, NodeId.NodeId, NodeId.NodeId]

/** The proposer `a`, its inputs and its effects. */
const proposer = (rules: Partial<Rules> = {}) => {
  const out = new Recorder<Words<string>>(() => 0)
  const protocol = Paxos.protocol<string>({ nodes, pause: 10, maxPause: 50, rules: { ...published, ...rules } })
  let state: State<string> = protocol.start({ id: a, nodes }, Paxos.emptyDurable, out)
  return {
    state: () => state,
    /** The effects of one step. */
    after: (step: (state: State<string>, out: Recorder<Words<string>>) => State<string>) => {
      out.clear()
      state = step(state, out)
      return [...out.effects]
    },
    propose: (value: string, id = 1) => (state: State<string>, out: Recorder<Words<string>>) =>
      protocol.onRequest!(state, requestId(1, id), { _tag: "Propose", value }, out),
    hear: (from: NodeId.NodeId, message: Message<string>) => (state: State<string>, out: Recorder<Words<string>>) =>
      protocol.onMessage(state, from, message, out),
    retry: (state: State<string>, out: Recorder<Words<string>>) => protocol.onTimer!(state, "retry", out)
  }
}

const first = Ballot.after(Ballot.none, 0)
const promise = (ballot: number): Message<string> => ({ _tag: "Promise", ballot, accepted: undefined })

describe("single-decree Paxos", () => {
  it("answers to other ballots, of unknown nodes, and repeated ones are ignored", () => {
    const node = proposer()
    node.after(node.propose("x"))
    node.after(node.hear(b, promise(first)))
    const before = node.state()
    for (
      const [from, message] of [
        [c, promise(first + 64)],
        [c, { _tag: "Accepted", ballot: first }],
        [b, promise(first)],
        [NodeId.make("z"), promise(first)]
      ] as const
    ) {
      expect(node.after(node.hear(from, message))).toEqual([])
      expect(node.state()).toBe(before)
    }
    expect(node.after(node.hear(c, { _tag: "Refused", ballot: first, promised: first + 1 }))).toEqual([])
    expect(node.state().phase).toBe(before.phase)
  })

  it("a refused proposer tries again with a higher ballot, after a pause that grows up to a limit", () => {
    const node = proposer()
    node.after(node.propose("x"))
    const pauses: Array<unknown> = []
    for (let i = 0; i < 5; i++) {
      const refusal = node.state().durable.begun + 7 * 64 + 1
      node.after(node.hear(c, { _tag: "Refused", ballot: node.state().durable.begun, promised: refusal }))
      const effects = node.after(node.retry)
      expect(effects.find((one) => one._tag === "Send")).toMatchObject({ message: { _tag: "Prepare" }, gated: true })
      expect(node.state().durable.begun).toBeGreaterThan(refusal)
      for (const one of effects) if (one._tag === "SetTimer") pauses.push([one.min, one.max])
    }
    expect(pauses).toEqual([[20, 40], [40, 80], [50, 100], [50, 100], [50, 100]])
  })

  it("the answer has the decided value and whether it is the proposer's own, and later proposals get the same value", () => {
    const node = proposer()
    node.after(node.propose("x", 1))
    node.after(node.propose("x", 2))
    const decided = { value: "x", node: a, request: requestId(1, 1) }
    const replies = node.after(node.hear(b, { _tag: "Decided", proposal: decided }))
      .flatMap((one) => one._tag === "Reply" ? [one.reply] : [])
    expect(replies).toEqual([
      { _tag: "Decided", value: "x", isOwn: true },
      { _tag: "Decided", value: "x", isOwn: false }
    ])
    expect(node.after(node.propose("y", 3))).toMatchObject([{ reply: { value: "x", isOwn: false } }])
  })

  it("quorums that do not always intersect are refused at construction (P17)", () => {
    expect(() => Paxos.protocol({ nodes, quorums: { elect: 1, commit: 2 } })).toThrow(RangeError)
    expect(() => Paxos.protocol({ nodes, quorums: { elect: 3, commit: 1 } })).not.toThrow()
  })
})

describe("single-decree Paxos, the production code, to exhaustion", () => {
  const holds = (options: Options) => {
    const { complete, distinctStates, properties } = checkSystem(paxos(options))
    expect(complete).toBe(true)
    expect(distinctStates).toBeGreaterThan(100)
    expect(properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)).toEqual([])
  }
  const crash = { crashes: 1, restarts: 1 }

  it("three nodes, one proposer, a crash with restart", () => holds({ nodes: 3, proposers: 1, faults: crash }))

  it("two nodes, two proposers with one request each", () => holds({ nodes: 2, proposers: 2 }))

  it("two nodes, delayed writes, a crash with restart", () =>
    holds({ nodes: 2, proposers: 1, durability: "delayed", faults: crash }))

  it("if an acceptor restarts from an older disk, two values can be chosen (P11)", () => {
    const model = paxos({ nodes: 3, proposers: 2, isForgetful: true, faults: crash })
    const { properties } = checkSystem({
      ...model,
      properties: model.properties.filter(({ name }) => name === "VotesSafe")
    }, {
      exhaustive: false
    })
    expect(properties[0]).toMatchObject({ name: "VotesSafe", verdict: "violated" })
  })
})
