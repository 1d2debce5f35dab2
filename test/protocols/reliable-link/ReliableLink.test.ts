import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import type { Protocol, Types } from "synod/core/Protocol"
import { requestId } from "synod/core/Protocol"
import { Recorder } from "synod/core/Recorder"
import * as Catalog from "synod/lab/catalogue/Catalog"
import { checkSystem } from "synod/lab/checker/Checker"
import type { Recovering } from "synod/protocols/reliable-link/Recoverable"
import { recoverable, resume } from "synod/protocols/reliable-link/Recoverable"
import type { Reliable } from "synod/protocols/reliable-link/ReliableLink"
import { reliable } from "synod/protocols/reliable-link/ReliableLink"

const check = (parameters: { readonly [name: string]: number }) =>
  Catalog.build(
    Catalog.find("reliable-link")!,
    { parameters },
    {
      actions: () => undefined,
      system: (model) => {
        const { distinctStates, end, properties } = checkSystem(model)
        return { distinctStates, end, wrong: properties.filter(({ verdict }) => verdict !== "holds") }
      }
    }
  )

describe("reliable link, checked to exhaustion", () => {
  it.each([
    [{}, 190],
    [{ nodes: 3, messages: 2 }, 1_288],
    [{ messages: 4, window: 3 }, 467],
    [{ crashes: 1 }, 1_532],
    [{ crashes: 2, drops: 1 }, 1_518]
  ])("%j: all messages arrive, once and in order", (parameters, distinctStates) => {
    expect(check(parameters)).toEqual({ distinctStates, end: "exhausted", wrong: [] })
  })
})

/** Sends the requested messages, and counts the received ones. */
type Talk = Types<{ state: number; message: string; request: string; reply: number; timer: "t" }>

const talk: Protocol<Talk> = {
  name: "talk",
  start: () => 0,
  onMessage: (heard) => heard + 1,
  onTimer: (heard, _, out) => {
    out.setTimer("t", 5)
    return heard
  },
  onRequest: (heard, id, text, out) => {
    out.send(b, text)
    out.reply(id, heard)
    return heard
  }
}

const [a, b] = ["a", "b"].map(NodeId.make) as [NodeId.NodeId, NodeId.NodeId]
const self = { id: a, nodes: [a, b] }

const said = (out: Recorder<Reliable<Talk>>) =>
  out.effects.flatMap((effect) => effect._tag === "Send" ? [effect.message] : [])

describe("reliable link", () => {
  it("has at most one window of unacknowledged messages, and sends the rest when there is room", () => {
    const link = reliable(talk, { window: 2 })
    const out = new Recorder<Reliable<Talk>>(() => 0)
    let state = link.start(self, undefined, out)
    for (const [at, text] of ["0", "1", "2", "3"].entries()) state = link.onRequest!(state, requestId(1, at), text, out)
    const data = (number: number) => ({ _tag: "Data", number, payload: String(number) })
    expect(said(out)).toEqual([data(0), data(1)])
    out.clear()
    state = link.onMessage(state, b, { _tag: "Ack", next: 1 }, out)
    expect(said(out)).toEqual([data(2)])
    out.clear()
    state = link.onTimer!(state, { _tag: "Resend" }, out)
    expect(said(out)).toEqual([data(1), data(2)])
    out.clear()
    state = link.onMessage(state, b, { _tag: "Ack", next: 3 }, out)
    state = link.onMessage(state, b, { _tag: "Ack", next: 4 }, out)
    expect(said(out)).toEqual([data(3)])
    expect(out.effects.at(-1)).toMatchObject({ _tag: "CancelTimer", timer: { _tag: "Resend" } })
  })

  it("ignores impossible numbers", () => {
    const link = reliable(talk)
    const out = new Recorder<Reliable<Talk>>(() => 0)
    const state = link.onRequest!(link.start(self, undefined, out), requestId(1, 0), "0", out)
    out.clear()
    for (const next of [-1, 0, 2, NaN, Infinity]) {
      expect(link.onMessage(state, b, { _tag: "Ack", next }, out)).toBe(state)
    }
    for (const number of [1, NaN]) {
      expect(link.onMessage(state, b, { _tag: "Data", number, payload: "early" }, out)).toBe(state)
    }
    expect(out.isEmpty).toBe(true)
  })

  it("keeps the timers of the protocol that it wraps", () => {
    const out = new Recorder<Reliable<Talk>>(() => 0)
    const link = reliable(talk)
    link.onTimer!(link.start(self, undefined, out), { _tag: "Inner", timer: "t" }, out)
    expect(out.effects).toMatchObject([{ _tag: "SetTimer", timer: { _tag: "Inner", timer: "t" }, min: 5 }])
  })

  it("refuses a window and an interval that are not positive", () => {
    expect(() => reliable(talk, { window: 0 })).toThrow("reliable link: window must be positive, got 0")
    expect(() => reliable(talk, { resendInterval: NaN })).toThrow("reliable link: resendInterval must be positive")
  })
})

describe("recoverable", () => {
  it("writes the state before it sends anything, and continues from what was written", () => {
    const protocol = recoverable(reliable(talk), resume)
    const { empty, fold } = protocol.durable!
    const out = new Recorder<Recovering<Reliable<Talk>>>(() => 0)
    const asked = protocol.onRequest!(protocol.start(self, empty, out), requestId(1, 0), "0", out)
    expect(out.records.reduce(fold, empty)).toBe(asked)
    expect(out.effects.map(({ _tag }) => _tag)).toEqual(["Send", "Reply", "SetTimer"])
    expect(out.afterRecord).toEqual([true, true, true])
    out.clear()
    expect(protocol.start(self, asked, out)).toBe(asked)
    expect(out.records).toEqual([])
    expect(out.effects).toMatchObject([{ _tag: "SetTimer", timer: { _tag: "Resend" }, min: 0 }])
  })

  it("writes nothing if nothing has changed", () => {
    const protocol = recoverable(reliable(talk), resume)
    const out = new Recorder<Recovering<Reliable<Talk>>>(() => 0)
    const state = protocol.start(self, undefined, out)
    out.clear()
    expect(protocol.onMessage(state, b, { _tag: "Ack", next: 5 }, out)).toBe(state)
    expect(out.isEmpty).toBe(true)
  })
})
