import { describe, expect, it } from "@effect/vitest"
import { a, b, Node, tx } from "./support.js"

const host = () => new Node(b, { decision: "log", mayForget: true })

const said = (node: Node) =>
  node.said.flatMap((one) => one._tag === "Send" ? [one.message._tag] : one._tag === "Emit" ? [one.event._tag] : [])

describe("a participant that may have lost its records", () => {
  it("neither prepares nor aborts what another lifetime may have promised", () => {
    expect(said(host().prepare(tx(1), 1, 0))).toEqual(["Vote"])
    expect(said(host().prepare(tx(1), 1, 1))).toEqual(["PrepareWanted"])
  })

  it("ignores a late question from a former disk of the coordinator", () => {
    expect(said(host().prepare(tx(20, 3e7 + 1), 20, 1).prepare(tx(1), 1, 1))).toEqual([])
  })

  it("acknowledges an unknown commit only when its stores have carried it out", () => {
    const [node, transaction] = [host().prepare(tx(20), 20, 1), tx(1)]
    expect(said(node.hear(a, { _tag: "Decision", transaction, decision: "commit" }))).toEqual(["Decided"])
    expect(said(node.ask({ _tag: "Done", transaction }))).toEqual(["Ack"])
  })
})
