/**
 * The smaller algorithms with more nodes than a checker can visit: their results, and the numbers of messages that
 * their headers state.
 */
import { describe, expect, it } from "@effect/vitest"
import type { NodeId } from "synod/core/NodeId"
import type { Outbox, Protocol } from "synod/core/Protocol"
import * as Broadcast from "synod/protocols/broadcast/Broadcast"
import * as Ordered from "synod/protocols/broadcast/Ordered"
import * as TotalOrder from "synod/protocols/broadcast/TotalOrder"
import * as Uniform from "synod/protocols/broadcast/Uniform"
import * as Echo from "synod/protocols/echo/Echo"
import * as Bully from "synod/protocols/election/Bully"
import * as ChangRoberts from "synod/protocols/election/ChangRoberts"
import * as HirschbergSinclair from "synod/protocols/election/HirschbergSinclair"
import type { Seat, Words as Ring } from "synod/protocols/election/Ring"
import * as DijkstraScholten from "synod/protocols/termination/DijkstraScholten"
import type { Words as Working } from "synod/protocols/termination/Working"
import { seedsTo } from "../scale.js"
import { Nodes } from "./nodes.js"

const seeds = seedsTo(5)
const sizes = [1, 2, 3, 5, 8, 17]

/** Runs every seed on every size. */
const each = (run: (count: number, seed: number) => void): void => {
  for (const count of sizes) for (const seed of seeds) run(count, seed)
}

describe("elections on a ring", () => {
  const elects = <S extends Seat, M>(protocol: Protocol<Ring<S, M>>, most: (count: number) => number): void => {
    it(`law: ${protocol.name} elects the greatest node, whichever nodes begin, with at most the stated number of messages`, () => {
      each((count, seed) => {
        const nodes = new Nodes(protocol, count, seed)
        const asked = nodes.ids.slice(0, 1 + seed % count)
        for (const id of asked) nodes.ask(id, "who leads?")
        nodes.settle()
        const greatest = nodes.ids.toSorted().at(-1)
        expect(nodes.events.map(([node]) => node).toSorted()).toEqual(nodes.ids.toSorted())
        expect(new Set([...nodes.events.map(([, leader]) => leader), ...nodes.replies])).toEqual(new Set([greatest]))
        expect(nodes.replies.length).toBe(asked.length)
        expect(nodes.said.length).toBeLessThanOrEqual(most(count))
        nodes.ask(asked[0]!, "who leads?")
        expect(nodes.replies.length).toBe(asked.length + 1) // known by now
      })
    })
  }
  elects(ChangRoberts.protocol, (n) => n * (n + 1) / 2 + n)
  elects(HirschbergSinclair.protocol, (n) => 8 * n * (1 + Math.ceil(Math.log2(n))) + n)

  it("the bully algorithm refuses options with which no node is elected", () => {
    expect(() => Bully.protocol({ patience: 2 })).toThrow(RangeError)
    expect(() => Bully.protocol({ interval: 0 })).toThrow(RangeError)
  })
})

describe("broadcasts", () => {
  const costs = <S, M>(
    protocol: Protocol<Broadcast.Words<string, S, M>>,
    messages: (count: number) => number
  ): void => {
    it(`law: ${protocol.name} delivers every message at every node, with the stated number of messages`, () => {
      each((count, seed) => {
        const nodes = new Nodes(protocol, count, seed)
        for (const id of nodes.ids) nodes.ask(id, `from ${id}`)
        nodes.settle()
        expect(nodes.events.filter(([, { _tag }]) => _tag === "Delivered").length).toBe(count * count)
        expect(nodes.said.length).toBe(count * messages(count))
      })
    })
  }
  costs(Broadcast.protocol("best"), (n) => n)
  costs(Broadcast.protocol("eager"), (n) => n * (n - 1) + 1)
  costs(Uniform.protocol(), (n) => n * (n - 1) + 1)
  costs(Ordered.ordered("causal", Broadcast.protocol<Ordered.Placed<string>>("best")), (n) => n)
  costs(Ordered.ordered("fifo", Uniform.protocol<Ordered.Placed<string>>()), (n) => n * (n - 1) + 1)
  costs(TotalOrder.protocol(), (n) => n + 1)
})

describe("waves", () => {
  it("law: an echo counts each node once, with two messages for each edge", () => {
    each((count, seed) => {
      const edges = new Set<string>()
      // a tree with some additional edges
      for (let i = 1; i < count; i++) for (const j of [i * seed % i, i - 1]) edges.add(`${j} ${i}`)
      const place = (node: string): number => Number(node.slice(1))
      const isEdge = (one: string, other: string): boolean => edges.has(`${place(one)} ${place(other)}`)
      const all: Array<Parameters<Echo.Options["neighbours"]>[0]> = []
      const neighbours: Echo.Options["neighbours"] = (node) =>
        all.filter((other) => isEdge(node, other) || isEdge(other, node))
      const nodes = new Nodes(Echo.protocol({ neighbours }), count, seed)
      for (const id of nodes.ids) all.push(id)
      nodes.ask(nodes.ids[0]!, "begin")
      nodes.settle()
      expect(nodes.replies).toEqual([count])
      expect(nodes.said.length).toBe(2 * edges.size)
    })
  })

  it("law: Dijkstra and Scholten report the end once, after the last message, with one signal for each message", () => {
    type Falling = Working<ReadonlyArray<NodeId>, number, number, number>
    /** A node that receives a height sends each smaller one to another node. */
    const fall = (nodes: ReadonlyArray<NodeId>, height: number, out: Outbox<Falling>): ReadonlyArray<NodeId> => {
      out.emit(height)
      for (let i = 0; i < height; i++) out.send(nodes[out.choose(nodes.length, "whom")]!, i)
      return nodes
    }
    const falling: Protocol<Falling> = {
      name: "falling",
      start: ({ nodes }) => nodes,
      onRequest: (nodes, _, height, out) => fall(nodes, height, out),
      onMessage: (nodes, _, height, out) => fall(nodes, height, out)
    }
    each((count, seed) => {
      const nodes = new Nodes(DijkstraScholten.detecting(falling), count, seed)
      nodes.ask(nodes.ids[0]!, 6)
      nodes.settle()
      expect(nodes.replies).toEqual(["terminated"])
      expect(nodes.events.at(-1)?.[1]._tag).toBe("Terminated")
      expect(nodes.events.length).toBe(2 ** 6 + 1) // each height has all smaller ones below it, and then the end
      expect(nodes.said.length).toBe(2 * (2 ** 6 - 1))
    })
  })
})
