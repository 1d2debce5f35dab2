import { describe, expect, it } from "@effect/vitest"
import { encode } from "synod/core/Canonical"
import * as Prng from "synod/core/Prng"
import type { Protocol } from "synod/core/Protocol"
import { requestId } from "synod/core/Protocol"
import { Recorder } from "synod/core/Recorder"
import * as Catalog from "synod/lab/catalogue/Catalog"
import { checkSystem } from "synod/lab/checker/Checker"
import { coterie } from "synod/protocols/mutual-exclusion/Coterie"
import type { Seat, Words } from "synod/protocols/mutual-exclusion/Door"
import * as Lamport from "synod/protocols/mutual-exclusion/Lamport"
import * as Maekawa from "synod/protocols/mutual-exclusion/Maekawa"
import * as Raymond from "synod/protocols/mutual-exclusion/Raymond"
import * as RicartAgrawala from "synod/protocols/mutual-exclusion/RicartAgrawala"
import * as RoucairolCarvalho from "synod/protocols/mutual-exclusion/RoucairolCarvalho"
import * as SuzukiKasami from "synod/protocols/mutual-exclusion/SuzukiKasami"
import { inSoak, scaled, sized } from "../../scale.js"
import { Drive } from "./drive.js"

const sizes = [1, 2, 3, 7, 13, ...inSoak(31)]
const size = (nodes: number): number => coterie(Array.from({ length: nodes }), undefined).length
const depth = (nodes: number): number => Math.floor(Math.log2(nodes))

/**
 * The number of messages for an entry: for a single node, for the node that entered last, and for each of N nodes that
 * want to enter at the same time.
 */
interface Cost {
  readonly alone: (nodes: number) => number
  readonly again: (nodes: number) => number
  readonly rush: (nodes: number) => readonly [least: number, most: number]
}

const exactly = (cost: (nodes: number) => number): Cost => ({
  alone: cost,
  again: cost,
  rush: (nodes) => [cost(nodes), cost(nodes)]
})

const suite = <S extends Seat, M>(protocol: Protocol<Words<S, M>>, cost: Cost): void => {
  describe(protocol.name, () => {
    it("3 nodes: every claim holds in every reachable state and every fair run", () => {
      const report = Catalog.build(
        Catalog.find(protocol.name)!,
        {},
        {
          actions: () => undefined,
          system: (model) => {
            const { distinctStates, end, properties } = checkSystem(model)
            expect(distinctStates).toBeGreaterThan(100)
            return { end, wrong: properties.filter(({ verdict }) => verdict !== "holds") }
          }
        }
      )
      expect(report).toEqual({ end: "exhausted", wrong: [] })
    })

    it.each(sizes)("messages for one entry among %i nodes", (nodes) => {
      const drive = new Drive(protocol, nodes)
      expect(drive.visit(nodes - 1)).toBe(cost.alone(nodes))
      expect(drive.visit(nodes - 1)).toBe(cost.again(nodes))
      const { messages, order } = new Drive(protocol, nodes).rush()
      expect(order.toSorted((a, b) => a - b)).toEqual(Array.from({ length: nodes }, (_, i) => i))
      const [least, most] = cost.rush(nodes)
      expect(messages / nodes).toBeGreaterThanOrEqual(least)
      expect(messages / nodes).toBeLessThanOrEqual(most)
    })

    it("law: tokens grow from entry to entry", () => {
      const drive = new Drive(protocol, 5)
      for (const node of [4, 4, 0, 2, 2, 1, 3, 0]) drive.visit(node)
      drive.rush()
      const tokens = drive.answers.flatMap(([, answer]) => answer._tag === "Granted" ? [answer.token] : [])
      expect(tokens.length).toBe(13)
      expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => a - b))
    })

    it("law: a handler never throws, does not change its arguments, and is deterministic", () => {
      const prng = Prng.make(7, protocol.name)
      const drive = new Drive(protocol, 4)
      for (let i = 0; i < scaled(500, 3_000); i++) {
        const node = prng.below(4)
        // every message can arrive at any node, with any sender, at any time, and repeatedly
        const messages = drive.said
        const message = messages[prng.below(Math.max(1, messages.length))]
        const isRequest = message === undefined || prng.below(4) === 0
        const before = drive.states[node]!
        const encoded = encode(before)
        const run = () => {
          const out = new Recorder<Words<S, M>>(() => 0)
          const id = requestId(1, i)
          const after = isRequest
            ? protocol.onRequest!(before, id, { _tag: i % 2 === 0 ? "Enter" : "Leave" }, out)
            : protocol.onMessage(before, drive.nodes[i % 4]!, message, out)
          return encode([after, out.effects])
        }
        expect(run()).toBe(run())
        expect(encode(before)).toBe(encoded)
        if (isRequest) drive.ask(node, i % 2 === 0 ? "Enter" : "Leave")
        else drive.hear(node, i % 4, message)
        if (messages.length > 200) messages.splice(0, 100)
      }
    })

    it("law: a repeated request is answered and has no other effect", () => {
      const drive = new Drive(protocol, 2)
      drive.ask(0, "Leave")
      drive.ask(0, "Enter")
      drive.settle()
      drive.ask(0, "Enter")
      drive.ask(1, "Enter")
      drive.ask(1, "Leave")
      drive.ask(1, "Enter")
      drive.settle()
      const token = drive.answers[1]![1]
      expect(drive.answers).toEqual([[0, { _tag: "Released" }], [0, token], [0, token], [1, { _tag: "Released" }]])
      expect(drive.inside).toEqual([0])
      drive.ask(0, "Leave")
      drive.ask(0, "Leave")
      drive.settle()
      expect(drive.inside).toEqual([1])
    })
  })
}

suite(Lamport.protocol, exactly((n) => 3 * (n - 1)))
suite(RicartAgrawala.protocol, exactly((n) => 2 * (n - 1)))
suite(RoucairolCarvalho.protocol, {
  alone: (n) => 2 * (n - 1),
  again: () => 0,
  rush: (n) => [0, 2 * (n - 1)]
})
suite(Maekawa.protocol, {
  alone: (n) => 3 * (size(n) - 1),
  again: (n) => 3 * (size(n) - 1),
  rush: (n) => [3 * (size(n) - 1), 5 * (size(n) - 1)]
})
suite(SuzukiKasami.protocol, {
  alone: (n) => n === 1 ? 0 : n,
  again: () => 0,
  rush: (n) => [n - 1, n]
})
suite(Raymond.protocol, {
  alone: (n) => 2 * depth(n),
  again: () => 0,
  rush: () => [0, 4]
})

describe("coterie", () => {
  it("law: any two sets intersect, each node is in its own set, all sets have one size, and each node is in the same number of sets", () => {
    for (let count = 1; count <= (sized(20, 60)); count++) {
      const nodes = Array.from({ length: count }, (_, i) => i)
      const sets = nodes.map((node) => new Set(coterie(nodes, node)))
      const load = nodes.map((node) => sets.filter((set) => set.has(node)).length)
      expect(sets.every((set, node) => set.has(node))).toBe(true)
      expect(sets.every((set) => sets.every((other) => [...set].some((node) => other.has(node))))).toBe(true)
      expect(new Set([...load, ...sets.map((set) => set.size)]).size).toBe(1)
      expect(load[0]).toBeLessThanOrEqual(1.5 * Math.sqrt(count))
    }
  })

  it("is a projective plane for 3, 7 and 13 nodes", () => {
    expect([3, 7, 13].map(size)).toEqual([2, 3, 4])
  })
})
