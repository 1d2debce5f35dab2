import { describe, expect, it } from "@effect/vitest"
import * as Broadcast from "synod/lab/catalogue/packs/Broadcast"
import { broken, judged } from "./scripts.js"

interface Run {
  readonly a?: string
  readonly b?: string
  readonly down?: string
}

/** `"!x a.y"`: broadcasts x, delivers y of a. */
const deeds = (text = ""): ReadonlyArray<Broadcast.Deed<string>> =>
  text.split(" ").filter(Boolean).map((word) =>
    word.startsWith("!")
      ? { _tag: "Broadcast", message: word.slice(1) }
      : { _tag: "Deliver", from: word.split(".")[0]!, message: word.split(".")[1]! }
  )

const of = (
  states: ReadonlyArray<Run>,
  orders: ReadonlyArray<"fifo" | "causal" | "total"> = [],
  bearsLiars = false
) =>
  broken(judged([{}, ...states], (now) =>
    Broadcast.claims({
      nodes: ["a", "b"],
      isUp: (at, node) => !(now(at).down ?? "").includes(node),
      deeds: (at, node) => deeds(node === "a" ? now(at).a : now(at).b),
      orders,
      bearsLiars
    })))

describe("the broadcast pack", () => {
  it("holds if both nodes deliver the message of a", () => {
    expect(of([{ a: "!x" }, { a: "!x a.x" }, { a: "!x a.x", b: "a.x" }], ["fifo", "causal", "total"], true)).toEqual({})
  })

  it("integrity is violated if a message was never broadcast, unless its sender is Byzantine", () => {
    expect(of([{ a: "a.x", b: "a.x" }])).toEqual({ integrity: "violated in 1" })
    expect(of([{ a: "l.x", b: "l.x" }], [], true)).toEqual({})
  })

  it("no duplication is violated if a message is delivered twice", () => {
    expect(of([{ a: "!x a.x", b: "a.x" }, { a: "!x a.x", b: "a.x a.x" }])).toEqual({
      "no duplication": "violated in 2"
    })
  })

  it("fifo order is violated if the second message is delivered first", () => {
    const states = [{ a: "!x !y" }, { a: "!x !y", b: "a.y" }, { a: "!x !y a.x a.y", b: "a.y a.x" }]
    expect(of(states)).toEqual({})
    expect(of(states, ["fifo"])).toEqual({ "fifo order": "violated in 2" })
  })

  it("causal order is violated if an answer is delivered before the question", () => {
    const states = [{ a: "!x a.x" }, { a: "!x a.x", b: "a.x !y b.y" }]
    const right = { a: "!x a.x b.y", b: "a.x !y b.y" }
    expect(of([...states, right], ["causal"])).toEqual({})
    expect(of([...states, { a: "!x b.y", b: "a.x !y b.y" }, right], ["causal"])).toEqual({})
    expect(of([{ b: "!y b.y" }, { a: "b.y !x", b: "!y b.y" }, { a: "b.y !x a.x", b: "!y a.x b.y" }], ["causal"]))
      .toEqual({})
    const early = { a: "b.y", b: "!x b.x !y b.y" }
    expect(of([early, { a: "b.y b.x", b: "!x b.x !y b.y" }], ["causal"])).toEqual({ "causal order": "violated in 1" })
  })

  it("total order is violated if two nodes deliver in different orders", () => {
    const apart = { a: "!x a.x b.y", b: "!y b.y a.x" }
    expect(of([apart], ["fifo", "causal"])).toEqual({})
    expect(of([{ a: "!x a.x", b: "!y" }, apart], ["total"])).toEqual({ "total order": "violated in 2" })
  })

  it("consistency is violated if nodes deliver different messages of a Byzantine sender", () => {
    const told = of([{ a: "l.x" }, { a: "l.x", b: "l.y" }], [], true)
    expect(told).toEqual({ consistency: "violated in 2", agreement: "violated in 2" })
  })

  it("validity is violated if a sender that stays up never delivers its own message", () => {
    expect(of([{ a: "!x", b: "a.x", down: "b" }])).toEqual({ validity: "violated in 1" })
  })

  it("agreement is violated if only one of the nodes that stay up delivers a message", () => {
    expect(of([{ a: "!x a.x" }])).toMatchObject({ agreement: "violated in 1" })
    expect(of([{ a: "!x a.x", b: "a.x" }, { a: "!x a.x", b: "a.x", down: "a" }])).toEqual({})
    // a crashed node may be the only one that delivered
    expect(of([{ a: "!x a.x", down: "a" }])).toEqual({ "delivery possible": "violated" })
  })
})
