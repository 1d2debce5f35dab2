import { describe, expect, it } from "@effect/vitest"
import * as Lock from "synod/lab/catalogue/packs/Lock"
import { broken, judged } from "./scripts.js"

interface Run {
  readonly inside?: string
  readonly waiting?: string
  readonly holder?: string
  readonly queue?: string
  readonly tokens?: ReadonlyArray<number>
  readonly depth?: { readonly [client: string]: number }
  readonly gaveUp?: string
}

/** Clients have names of one character. The witness is left out: a script is one run. */
const of = (states: ReadonlyArray<Run>, loop?: number) => {
  const { "entry possible": _, ...rest } = judged(states, (now) =>
    Lock.claims({
      clients: ["a", "b"],
      isWaiting: (at, client) => (now(at).waiting ?? "").includes(client),
      isHolding: (at, client) => (now(at).inside ?? "").includes(client),
      holder: (at) => now(at).holder ?? now(at).inside,
      depth: (at, client) => now(at).depth?.[client] ?? ((now(at).inside ?? "").includes(client) ? 1 : 0),
      queue: (at) => [...now(at).queue ?? ""],
      tokens: (at) => now(at).tokens ?? [],
      hasGivenUp: (at, client) => (now(at).gaveUp ?? "").includes(client)
    }), loop)
  return broken(rest)
}

describe("the lock pack", () => {
  it("holds if two clients alternate", () => {
    expect(
      of([
        { waiting: "ab", queue: "ab" },
        { inside: "a", waiting: "b", queue: "b", tokens: [1] },
        { waiting: "b", queue: "b", tokens: [1] },
        { inside: "b", tokens: [1, 2] },
        { tokens: [1, 2] }
      ])
    ).toEqual({})
  })

  it("exclusion: violated if both clients hold the lock", () => {
    expect(of([{ waiting: "ab" }, { inside: "a", waiting: "b" }, { inside: "ab", holder: "a" }, {}])).toEqual({
      exclusion: "violated in 2"
    })
  })

  it("balanced re-entrancy: violated if the lock is free after two acquisitions and one release, or held after as many releases", () => {
    expect(of([{ inside: "a" }, { inside: "a", depth: { a: 2 } }, { depth: { a: 1 } }])).toEqual({
      "balanced re-entrancy": "violated in 2"
    })
    expect(of([{}, { inside: "a", depth: { a: 0 } }])).toEqual({ "balanced re-entrancy": "violated in 1" })
  })

  it("release by the holder: violated if another client gets the lock before it was released", () => {
    expect(of([{}, { inside: "a", holder: "a" }, { inside: "a", holder: "b" }])).toEqual({
      "release by the holder": "violated in 2"
    })
  })

  it("first come, first served: violated if the second client in the queue gets the lock", () => {
    expect(of([{ waiting: "ab", queue: "ab" }, { inside: "b", waiting: "a", queue: "a" }, { inside: "a" }])).toEqual({
      "first come, first served": "violated in 1"
    })
  })

  it("tokens grow: violated by a repeated token", () => {
    expect(of([{}, { inside: "a", tokens: [1] }, { tokens: [1] }, { inside: "b", tokens: [1, 1] }])).toEqual({
      "tokens grow": "violated in 3"
    })
  })

  it("giving up leaves the queue", () => {
    expect(of([{ inside: "b", waiting: "a", queue: "a" }, { inside: "b", queue: "a", gaveUp: "a" }])).toEqual({
      "giving up leaves the queue": "violated in 1"
    })
  })

  it("no deadlock: violated if a client waits forever for a free lock", () => {
    expect(of([{ inside: "a" }, { waiting: "ab" }])).toEqual({
      "no deadlock": "violated in 1",
      "no starvation": "violated in 1"
    })
  })

  it("no starvation: violated if one client waits forever while the other gets the lock again and again", () => {
    const passed = [{ waiting: "ab" }, { inside: "a", waiting: "b" }]
    expect(of(passed, 0)).toEqual({ "no starvation": "violated in 2" })
    expect(of([...passed, { waiting: "b" }, { inside: "b" }], 0)).toEqual({})
    expect(of([...passed, { inside: "a", gaveUp: "b" }])).toEqual({})
  })

  it("each client can get the lock", () => {
    const told = judged([{ inside: "a" }], (now) =>
      Lock.claims({
        clients: ["a", "b"],
        isWaiting: () => false,
        isHolding: (at, client) => now(at).inside === client
      }))
    expect(told).toEqual({
      exclusion: "holds",
      "no deadlock": "unknown",
      "no starvation": "unknown",
      "entry possible": "violated"
    })
  })
})
