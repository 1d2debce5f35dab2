import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import { Recorder } from "synod/core/Recorder"
import type { Request } from "synod/protocols/failure-detector/Detector"
import type { Config, Message, State, Words } from "synod/protocols/failure-detector/Heartbeat"
import * as Heartbeat from "synod/protocols/failure-detector/Heartbeat"
import * as Patience from "synod/protocols/failure-detector/Patience"

const [a, b, c] = ["a", "b", "c"].map(NodeId.make) as [NodeId.NodeId, NodeId.NodeId, NodeId.NodeId]

/** One node among three, by hand: ten ticks an interval of 10 ms, and 30 ms of patience. */
const node = (options: Partial<Config> = {}, disk = 0) => {
  const protocol = Heartbeat.protocol({ interval: 10, patience: Patience.fixed(30), ...options })
  const out = new Recorder<Words>(() => 0)
  let state: State = protocol.start({ id: a, nodes: [a, b, c] }, disk, out)
  const taken = () => {
    const effects = [...out.effects]
    const records = [...out.records]
    out.clear()
    return {
      records,
      events: effects.flatMap((effect) => effect._tag === "Emit" ? [`${effect.event._tag} ${effect.event.node}`] : []),
      sent: effects.flatMap((effect) => effect._tag === "Send" ? [[effect.to, effect.message] as const] : [])
    }
  }
  const first = taken()
  return {
    first,
    opinion: (of: NodeId.NodeId) => Heartbeat.opinion(state, of),
    hears: (from: NodeId.NodeId, message: Message) => {
      state = protocol.onMessage(state, from, message, out)
      return taken()
    },
    beats: (from: NodeId.NodeId, sequence: number, incarnation = 1) => {
      state = protocol.onMessage(state, from, { _tag: "Beat", incarnation, sequence }, out)
      return taken()
    },
    ticks: (count: number) => {
      for (let i = 0; i < count; i++) state = protocol.onTimer!(state, "tick", out)
      return taken()
    },
    asked: (request: Request) => {
      state = protocol.onRequest!(state, 1 as never, request, out)
      return taken()
    }
  }
}

describe("the detector by heartbeats", () => {
  it("reports only changes: one suspicion, and one return of trust", () => {
    const self = node()
    self.beats(b, 1)
    self.beats(c, 1)
    expect(self.ticks(30).events).toEqual([])
    expect(self.ticks(20).events).toEqual(["Suspect b", "Suspect c"])
    expect(self.beats(b, 2).events).toEqual(["Trust b"])
    expect(self.beats(b, 3).events).toEqual([])
    expect([self.opinion(b), self.opinion(c)]).toEqual(["trusted", "suspected"])
  })

  it("suspects a node that never sent a heartbeat: the clock starts with the watch", () => {
    expect(node().ticks(31).events).toEqual(["Suspect b", "Suspect c"])
  })

  it("has no opinion on itself and on nodes that it does not watch", () => {
    const self = node()
    expect([self.opinion(b), self.opinion(a), self.opinion(NodeId.make("z"))]).toEqual([
      "trusted",
      "unknown",
      "unknown"
    ])
  })

  it("watches and forgets on request", () => {
    const self = node()
    self.asked({ _tag: "Forget", node: b })
    expect(self.opinion(b)).toBe("unknown")
    expect(self.ticks(31).events).toEqual(["Suspect c"])
    self.asked({ _tag: "Watch", node: b })
    expect(self.opinion(b)).toBe("trusted")
    expect(self.ticks(31).events).toEqual(["Suspect b"])
  })

  it("an old heartbeat that is late or repeated does not end a suspicion", () => {
    const self = node()
    self.beats(b, 5, 2)
    self.ticks(31)
    expect(self.beats(b, 5, 2).events).toEqual([])
    expect(self.beats(b, 4, 2).events).toEqual([])
    expect(self.beats(b, 900, 1).events).toEqual([])
    expect(self.opinion(b)).toBe("suspected")
    expect(self.beats(b, 1, 3).events).toEqual(["Trust b"])
  })

  it("each start has a new incarnation, which is on the disk before it is sent", () => {
    const { first } = node({}, 6)
    expect(first.records).toEqual([7])
    expect(first.sent[0]).toEqual([b, { _tag: "Beat", incarnation: 7, sequence: 1 }])
  })

  it("a node that lost its disk learns its last incarnation from the others, and uses a higher one", () => {
    const peer = node()
    peer.beats(b, 500, 4)
    const [[to, told]] = peer.beats(b, 1, 1).sent as [readonly [NodeId.NodeId, Message]]
    expect([to, told]).toEqual([b, { _tag: "Outdated", incarnation: 4, sequence: 500 }])
    expect(node().hears(c, told).records).toEqual([5])
    expect(node({}, 8).hears(c, told).records).toEqual([]) // a heartbeat of an earlier incarnation
  })

  it("asks the node itself and others before it suspects, and believes a node that heard it later", () => {
    const self = node({ ask: { before: 10, relays: 1 } })
    self.beats(b, 1)
    expect(self.ticks(20).sent).toEqual([])
    self.beats(c, 1)
    expect(self.ticks(1).sent).toEqual([[b, { _tag: "Ask", about: b }], [c, { _tag: "Ask", about: b }]])
    self.hears(c, { _tag: "Heard", node: b, incarnation: 1, sequence: 3, age: 5 })
    expect(self.ticks(25).events).toEqual([])
    expect(self.ticks(1).events).toEqual(["Suspect b"])
  })

  it("old rumours do not revive a crashed node: only a later heartbeat counts", () => {
    const self = node()
    self.beats(b, 3)
    self.ticks(20)
    self.hears(c, { _tag: "Heard", node: b, incarnation: 1, sequence: 3, age: 0 })
    expect(self.ticks(11).events).toContain("Suspect b")
  })

  it("refuses a timeout below its interval", () => {
    expect(() => node({ patience: Patience.fixed(5) })).toThrow(
      "heartbeat detector: the interval (10 ms) must be a positive integer and at most the shortest timeout (5 ms)"
    )
    expect(() => Heartbeat.synchronous({ interval: 10, timeout: 12, delay: 5 })).toThrow(
      "the timeout (12 ms) must be at least interval + delay (15 ms)"
    )
  })
})

describe("patience", () => {
  it("grows by half after each mistake, so there are at most ceil(log1.5(needed / initial)) mistakes", () => {
    for (const [initial, needed] of [[100, 900], [150, 151], [7, 10_000]] as const) {
      const patience = Patience.growing(Patience.fixed(initial), 20_000)
      let estimate = patience.initial
      let mistakes = 0
      while (Patience.limit(estimate) < needed) {
        estimate = patience.heard(estimate, needed, true)
        mistakes++
      }
      expect(mistakes).toBeLessThanOrEqual(Math.ceil(Math.log(needed / initial) / Math.log(1.5)))
      expect(patience.heard(estimate, needed, false)).toEqual(estimate)
    }
  })

  it("returns to about the first limit after eight mistakes and a quiet time", () => {
    const patience = Patience.growing(Patience.fixed(1_900), 60_000)
    let estimate = patience.initial
    for (let i = 0; i < 8; i++) estimate = patience.heard(estimate, 60_000, true)
    for (let i = 0; i < 29; i++) estimate = patience.heard(estimate, 1_000, false)
    expect(Patience.limit(estimate)).toBeGreaterThan(48_000)
    expect(Patience.limit(patience.heard(estimate, 1_000, false))).toBe(1_919)
  })

  it("stops erring on a network that is late after each quiet time", () => {
    const patience = Patience.growing(Patience.fixed(100), 1_000)
    let estimate = patience.initial
    let lastMistake = 0
    for (let round = 1; round <= 200; round++) {
      const isMistake = Patience.limit(estimate) < 140
      if (isMistake) lastMistake = round
      estimate = patience.heard(estimate, 140, isMistake)
      for (let i = 0; i < 50; i++) estimate = patience.heard(estimate, 50, false)
    }
    expect(lastMistake).toBe(40)
  })

  it("never grows beyond its bound", () => {
    const patience = Patience.growing(Patience.fixed(100), 180)
    expect(Patience.limit(patience.heard(patience.heard(patience.initial, 500, true), 500, true))).toBe(180)
  })

  it("phi-accrual follows the rhythm, and its table is the logistic approximation", () => {
    const settled = (intervals: ReadonlyArray<number>, phi = 8) => {
      const patience = Patience.accrual({ interval: 1_000, phi, pause: 0, floor: 10, window: 10 })
      let estimate = patience.initial
      for (let i = 0; i < 30; i++) estimate = patience.heard(estimate, intervals[i % intervals.length]!, false)
      return Patience.limit(estimate)
    }
    expect(settled([500])).toBe(500 + Math.ceil(5.226 * 10))
    expect(settled([500, 700])).toBe(600 + Math.ceil(5.226 * 100))
    for (let phi = 1; phi <= 16; phi++) {
      const y = (settled([500, 700], phi) - 600) / 100
      const e = Math.exp(-y * (1.5976 + 0.070566 * y * y))
      expect(-Math.log10(e / (1 + e))).toBeGreaterThanOrEqual(phi)
      expect(-Math.log10(e / (1 + e))).toBeLessThan(phi + 0.05)
    }
  })

  it("phi-accrual does not learn from the interval that ended a suspicion", () => {
    const patience = Patience.accrual({ interval: 1_000, phi: 8, pause: 0, floor: 10, window: 10 })
    expect(patience.heard(patience.initial, 60_000, true)).toBe(patience.initial)
    for (const wrong of [{ phi: 0 }, { phi: 17 }, { phi: 1.5 }, { window: 1 }]) {
      expect(() => Patience.accrual({ interval: 1, phi: 8, pause: 0, floor: 1, window: 9, ...wrong })).toThrow(
        RangeError
      )
    }
  })
})
