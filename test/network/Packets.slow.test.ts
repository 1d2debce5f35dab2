/** Connections over a service that transports packets, such as NATS. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { createRequire } from "node:module"
import * as NatsNetwork from "synod/network/NatsNetwork"
import { type PacketLink, Packets } from "../../src/network/internal/brokers/packets.js"
import { turn } from "../virtualTime.js"

/** Two sides whose packets wait in `posted` for `deliver`. */
const pair = (maxBytes = 4_096) => {
  const posted: Array<{ readonly to: string; readonly packet: Uint8Array }> = []
  const carrier = (address: string) => ({
    address: () => address,
    maxBytes: () => maxBytes,
    post: (to: string, packet: Uint8Array) => void posted.push({ to, packet })
  })
  const sides: Record<string, Packets> = { one: new Packets(carrier("one")), two: new Packets(carrier("two")) }
  const accepted: Array<PacketLink> = []
  const read: Array<Buffer> = []
  sides["two"]!.onLink = (link) => {
    accepted.push(link)
    link.on("data", (chunk: Buffer) => read.push(chunk))
  }
  /** Delivers the waiting packets and the answers to them, until none is left. */
  const deliver = Effect.gen(function*() {
    while (posted.length > 0) {
      for (const { packet, to } of posted.splice(0)) sides[to]!.receive(packet)
      yield* turn
    }
  })
  const open = Effect.gen(function*() {
    let isOpen = false
    const link = sides["one"]!.connect("two", () => (isOpen = true))
    yield* deliver
    assert.isTrue(isOpen)
    link.resume()
    return link
  })
  return { accepted, deliver, open, posted, read: () => Buffer.concat(read), sides }
}

const numbers = (size: number): Buffer => Buffer.from(Uint8Array.from({ length: size }, (_, i) => i * 7 + (i >> 8)))

it("the NATS client is loaded by a network that is made, not by an import", () => {
  assert.isFunction(NatsNetwork.layer)
  const loaded = Object.keys(createRequire(import.meta.url).cache)
  assert.isFalse(loaded.some((file) => file.includes("@nats-io")))
})

describe("links of packets", () => {
  it.effect("bytes arrive in order, in packets of a size that the service accepts", () =>
    Effect.gen(function*() {
      const { deliver, open, posted, read } = pair(600)
      const link = yield* open
      const bytes = numbers(100_000)
      link.write(bytes)
      assert.isAbove(posted.length, 100)
      assert.isTrue(posted.every(({ packet }) => packet.length <= 600))
      yield* deliver
      assert.isTrue(bytes.equals(read()))
    }))

  it.effect("a sender waits while the reader is paused", () =>
    Effect.gen(function*() {
      const { accepted, deliver, open, read } = pair(1024 * 1024)
      const link = yield* open
      accepted[0]!.pause()
      const bytes = numbers(3_000_000)
      link.write(bytes.subarray(0, 2_000_000))
      link.write(bytes.subarray(2_000_000))
      yield* deliver
      assert.strictEqual(link.writableLength, 3_000_000)
      assert.strictEqual(accepted[0]!.readableLength, 1024 * 1024)
      accepted[0]!.resume()
      while (read().length < bytes.length) {
        yield* turn
        yield* deliver
      }
      assert.isTrue(bytes.equals(read()))
      assert.strictEqual(link.writableLength, 0)
    }))

  it.effect("a repeated packet is read once", () =>
    Effect.gen(function*() {
      const { deliver, open, posted, read } = pair()
      const link = yield* open
      link.write("one, ")
      posted.push(posted[0]!)
      link.write("two")
      yield* deliver
      assert.strictEqual(read().toString(), "one, two")
      assert.isFalse(link.destroyed)
    }))

  it.effect("a lost packet ends the link on both sides, and nothing after it is read", () =>
    Effect.gen(function*() {
      const { accepted, deliver, open, posted, read } = pair()
      const link = yield* open
      link.write("one")
      yield* deliver
      link.write("two")
      posted.shift()
      link.write("three")
      yield* deliver
      assert.strictEqual(read().toString(), "one")
      assert.isTrue(link.destroyed && accepted[0]!.destroyed)
    }))

  it.effect("the last bytes are read before the end", () =>
    Effect.gen(function*() {
      const { accepted, deliver, open, read } = pair()
      const link = yield* open
      link.end("goodbye")
      yield* turn
      link.destroy()
      yield* deliver
      assert.strictEqual(read().toString(), "goodbye")
      assert.isTrue(accepted[0]!.destroyed)
    }))

  it.effect("a link to an unknown address ends, and all links end when the service has lost packets", () =>
    Effect.gen(function*() {
      const { accepted, deliver, open, posted, sides } = pair()
      const link = yield* open
      const other = sides["one"]!.connect("nobody", () => {})
      sides["one"]!.undelivered(other.id)
      assert.isTrue(other.destroyed)
      posted.length = 0
      assert.isFalse(link.destroyed)
      for (const side of Object.values(sides)) side.reset()
      yield* deliver
      assert.isTrue(link.destroyed && accepted[0]!.destroyed)
      assert.strictEqual(sides["one"]!.links.size + sides["two"]!.links.size, 0)
    }))

  it.effect("invalid packets are ignored", () =>
    Effect.gen(function*() {
      const { deliver, open, read, sides } = pair()
      const link = yield* open
      for (let size = 0; size < 40; size++) sides["two"]!.receive(numbers(size))
      link.write("fine")
      yield* deliver
      assert.strictEqual(read().toString(), "fine")
    }))
})
