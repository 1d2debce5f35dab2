import { Effect, Function } from "effect"
import { NodeId } from "synod"
import * as Choice from "synod/core/Choice"
import type { Codec } from "synod/network/Codec"
import type { NetworkService } from "synod/network/Network"
import { inParts, MessagePart } from "synod/services/consensus/internal/replica/algorithms/messageParts"
import { expect, it } from "vitest"

const a = NodeId.make("a")
const codec: Codec<string> = { encode: (text, writer) => writer.string(text), decode: (reader) => reader.string() }

type Deliver = (message: unknown, from?: typeof a) => void

/** An endpoint whose messages the test carries. */
const join = (maxBytes: number) => {
  const link = { sent: [] as Array<unknown>, received: [] as Array<string>, deliver: Function.constVoid as Deliver }
  const below = {
    maxMessageBytes: 100,
    join: ({ receive }) => {
      link.deliver = (message, from = a) => receive(from, message as never)
      return Effect.succeed({ send: (_: unknown, message: unknown) => link.sent.push(message) } as never)
    }
  } as NetworkService
  const network = inParts(below, { nodes: [a], maxBytes, mayBeLong: () => true })
  const endpoint = Effect.runSync(
    Effect.scoped(network.join({ node: a, codec, receive: (_, text) => void link.received.push(text) }))
  )
  return { link, partsOf: (text: string) => (endpoint.send(a, text), link.sent.splice(0)) }
}

it("law: two messages arrive whole if each part arrives in some repetition, in any order", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const choice = Choice.random(seed)
    const { link, partsOf } = join(100_000)
    const texts = ["x", "y"].map((name) => name + Array.from({ length: choice.below(300, "length") }, (_, i) => i))
    for (let round = 0; round < 30; round++) {
      const parts = texts.flatMap(partsOf).filter(() => choice.below(2, "loss") === 0)
      while (parts.length > 0) link.deliver(parts.splice(choice.below(parts.length, "order"), 1)[0])
    }
    expect(new Set(link.received)).toEqual(new Set(texts))
  }
})

it("ignores a message above the bound, the parts of a stranger, and parts that are no message", () => {
  const { link, partsOf } = join(2_000)
  for (const part of partsOf("x".repeat(2_000))) link.deliver(part)
  for (const part of partsOf("x".repeat(200))) link.deliver(part, NodeId.make("stranger"))
  link.deliver(new MessagePart(1, 0, 1, Uint8Array.of(200)))
  link.deliver(new MessagePart(2, 5, 1, Uint8Array.of(0)))
  expect(link.received).toEqual([])
})
