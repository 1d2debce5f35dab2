/** The buffers of large messages: the sender uses them again, and the receiver keeps parts of them. */
import { assert, describe, it } from "@effect/vitest"
import { Reader, Writer } from "../../src/network/Bytes.js"
import type { Link } from "../../src/network/internal/tcp/connection.js"
import { frame, FrameParser } from "../../src/network/internal/tcp/frame.js"
import { Outbound } from "../../src/network/internal/tcp/outbound.js"
import type { TcpLimits } from "../../src/network/TcpOptions.js"

const filled = (length: number, byte: number): Uint8Array => new Uint8Array(length).fill(byte)

describe("the sender", () => {
  const limits = { maxBufferedBytes: 1 << 24, maxChannels: 8, maxFrameBytes: 1 << 22 } as TcpLimits

  const sender = () => {
    const writes: Array<{ readonly bytes: Uint8Array; readonly done: () => void }> = []
    const socket = { writableLength: 0, write: (bytes: Uint8Array, done: () => void) => writes.push({ bytes, done }) }
    const outbound = new Outbound(socket as unknown as Link, limits, () => {})
    return (byte: number) => {
      outbound.send("large", { encode: (one: Uint8Array, writer) => writer.raw(one) }, filled(200_000, byte))
      return writes.at(-1)!
    }
  }

  it("uses the buffer of a large message again, but not before the socket has written it", () => {
    const send = sender()
    const [first, second] = [send(1), send(2)]
    assert.strictEqual(first.bytes.at(-1), 1)
    first.done()
    assert.isTrue(send(3).bytes.buffer === first.bytes.buffer)
    assert.isFalse(send(4).bytes.buffer === first.bytes.buffer)
    assert.strictEqual(second.bytes.at(-1), 2)
  })
})

describe("the receiver", () => {
  const payloadOf = (...blobs: ReadonlyArray<Uint8Array>): Uint8Array => {
    const writer = new Writer()
    for (const blob of blobs) writer.blob(blob)
    return writer.finish()
  }

  it("keeps a frame in memory only for bytes that are most of it", () => {
    const blobs = [filled(100_000, 1), filled(40_000, 2), filled(10, 3)]
    const bytes = frame(payloadOf(...blobs))
    const parser = new FrameParser(1 << 20)
    const isView: Array<boolean> = []
    for (const chunk of [bytes.subarray(0, 65_536), bytes.subarray(65_536)]) {
      parser.push(chunk, (data, start, end) => {
        const reader = new Reader(data, start, end)
        for (const blob of blobs) {
          const kept = reader.keptBlob()
          assert.strictEqual(Buffer.compare(kept, blob), 0)
          isView.push(kept.buffer === data.buffer)
        }
        return true
      })
    }
    assert.deepStrictEqual(isView, [true, false, false])
  })

  it("copies from any other array, which its owner may write again", () => {
    const bytes = payloadOf(filled(100_000, 1))
    const kept = new Reader(bytes).keptBlob()
    bytes.fill(0)
    assert.strictEqual(kept.at(-1), 1)
  })
})
