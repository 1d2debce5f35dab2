/** The order of frames on one link of `BulkFrames`. */
import { assert, describe, it } from "@effect/vitest"
import type { Packet } from "../../src/network/internal/bulk/codec.js"
import { Incoming, Outgoing } from "../../src/network/internal/bulk/link.js"

describe("a link of the bulk plane", () => {
  it("law: frames of a restarted sender are accepted, even if its session number is smaller", () => {
    const taken: Array<string> = []
    const incoming = new Incoming((answer) => {
      if (answer._tag !== "Frame" && answer._tag !== "Probe") outgoing.hear(answer, 0)
    })
    const deliver = (packet: Packet<string>): void => {
      if (packet._tag !== "Frame" && packet._tag !== "Probe") return
      const consumed = incoming.hear(packet)
      if (consumed === undefined || packet._tag === "Probe") return
      taken.push(packet.header)
      consumed()
    }
    const frame = (session: number, header: string): Packet<string> => ({
      _tag: "Frame",
      session,
      sequence: 0,
      header,
      data: new Uint8Array(1)
    })
    const outgoing = new Outgoing<string>(1_000, 100, deliver)
    deliver(frame(2 ** 50, "of an earlier connection"))
    outgoing.push("one", new Uint8Array(1), 0)
    outgoing.push("two", new Uint8Array(1), 0)
    deliver(frame(500, "late, and of the connection before"))
    assert.deepStrictEqual(taken, ["of an earlier connection", "one", "two"])
    assert.isTrue(outgoing.isIdle)
  })
})

it("the late answers to many probes repeat a frame once", () => {
  const sent: Array<string> = []
  const link = new Outgoing<number>(1, 1_024, ({ _tag }) => void sent.push(_tag))
  link.push(0, Uint8Array.of(1), 0)
  for (let now = 1; now <= 20; now++) link.probe(now, 1_000)
  sent.length = 0
  for (let i = 0; i < 19; i++) link.hear({ _tag: "Ack", session: 1, consumed: 0, missing: 0 }, 21)
  assert.deepEqual(sent, ["Frame"])
})
