import { describe, expect, it } from "@effect/vitest"
import * as NodeIds from "synod/core/NodeId"
import { requestId } from "synod/core/Protocol"
import { Recorder } from "synod/core/Recorder"
import * as AntiEntropy from "synod/protocols/gossip/AntiEntropy"
import { growthOf } from "../work.js"

const [a, b] = [NodeIds.make("a"), NodeIds.make("b")]
const protocol = AntiEntropy.protocol<number>()

/** `a` gets items, and `b` asks for news after every third one. Returns what `b` delivers. */
const spread = (count: number): ReadonlyArray<number> => {
  const out = new Recorder<AntiEntropy.Words<number>>(() => 0)
  const sent = () => out.effects.findLast((effect) => effect._tag === "Send")!.message
  let first = protocol.start({ id: a, nodes: [a, b] }, undefined, out)
  let second = protocol.start({ id: b, nodes: [a, b] }, undefined, out)
  const delivered: Array<number> = []
  for (let item = 0; item < count; item++) {
    first = protocol.onRequest!(first, requestId(1, item), item, out)
    if (item % 3 !== 2) continue
    second = protocol.onTimer!(second, "gossip", out)
    first = protocol.onMessage(first, b, sent(), out)
    const answer = sent()
    out.clear()
    second = protocol.onMessage(second, a, answer, out)
    for (const effect of out.effects) if (effect._tag === "Emit") delivered.push(effect.event.payload)
  }
  return delivered
}

describe("anti-entropy", () => {
  it("delivers each item of a long list once, and in order", () => {
    expect(spread(900)).toEqual([...Array(900).keys()])
  })

  it("an item costs the same however many are known", () => {
    expect(growthOf(spread)).toBeLessThan(1.5)
  })
})
