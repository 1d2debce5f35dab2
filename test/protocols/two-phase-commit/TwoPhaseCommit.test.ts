import { describe, expect, it } from "@effect/vitest"
import { protocol } from "synod/protocols/two-phase-commit/TwoPhaseCommit"
import { a, b, c, Node, stranger, tx } from "./support.js"

const refused = (reason: string) => [{ _tag: "Refused", reason }]

describe("the lowest open transaction in a request for votes", () => {
  const lowestOf = (node: Node): ReadonlyArray<number> =>
    node.said.flatMap((said) => said._tag === "Send" && said.message._tag === "Prepare" ? [said.message.lowest] : [])

  it("is the first transaction whose votes still count", () => {
    const node = new Node()
    expect(lowestOf(node.begin(tx(1)))).toEqual([1, 1])
    expect(lowestOf(node.begin(tx(2)))).toEqual([1, 1])
    node.vote(b, tx(2), "yes")
    expect(lowestOf(node.begin(tx(3)))).toEqual([1, 1])
    node.vote(b, tx(1), "no")
    expect(lowestOf(node.begin(tx(4)))).toEqual([2, 2])
  })
})

describe("the coordinator", () => {
  it("refuses a transaction without participants, with a repeated or unknown one, or with an id of another node", () => {
    for (const nodes of [[], [b, b], [b, stranger]]) {
      expect(new Node().begin(tx(1), nodes).replies).toEqual(refused("participants"))
    }
    expect(new Node().begin(tx(1, 1, b)).replies).toEqual(refused("participants"))
    expect(new Node(a, { maxTransactions: 1 }).begin(tx(1)).begin(tx(2)).replies).toEqual(refused("overloaded"))
  })

  it("asks all participants at once, without waiting for the disk", () => {
    const { records, said, sent } = new Node().begin(tx(1))
    expect(sent).toEqual([[b, "Prepare"], [c, "Prepare"]])
    expect(said.filter((one) => one._tag === "Send").every((one) => !one.gated)).toBe(true)
    expect(records).toEqual([])
  })

  it("repeats the request to participants without a vote, at growing intervals, until it has decided", () => {
    const messages = ({ said }: Node) => said.flatMap((one) => one._tag === "Send" ? [one] : [])
    const node = new Node().begin(tx(1))
    const [, first] = messages(node)
    // another incarnation of b gives c no information, because b may have voted in the previous one
    expect(messages(node.vote(b, tx(1), "yes", 2).fire("resend", tx(1)))).toEqual([first])
    expect(node.said).toContainEqual(expect.objectContaining({ _tag: "SetTimer", min: 1_000 }))
    expect(node.vote(c, tx(1), "yes").sent).toEqual([[b, "commit"], [c, "commit"]])
    expect(node.begin(tx(2)).vote(b, tx(2), "no").fire("resend", tx(2)).said).toEqual([])
  })

  it("aborts at the first no, without a record, and informs only participants that may have prepared", () => {
    const node = new Node().begin(tx(1)).vote(b, tx(1), "no")
    expect([node.sent, node.records]).toEqual([[[c, "abort"]], []])
    expect(node.replies).toMatchObject([{ _tag: "Aborted", reason: "VotedNo", culprit: { node: b } }])
  })

  it("writes one record with the participants to commit, and sends nothing before it is durable", () => {
    const node = new Node().begin(tx(1)).vote(b, tx(1), "yes").vote(c, tx(1), "yes")
    expect(node.records).toEqual([{ _tag: "Commit", transaction: tx(1), participants: [b, c] }])
    expect(node.sent).toEqual([[b, "commit"], [c, "commit"]])
    const aloud = node.said.filter((one) => "gated" in one)
    expect(aloud.length).toBe(4)
    expect(aloud.every((one) => one.gated)).toBe(true)
  })

  it("counts the vote of each participant once, and no other votes", () => {
    const node = new Node().begin(tx(1)).vote(b, tx(1), "yes").vote(b, tx(1), "yes").vote(stranger, tx(1), "yes")
    expect([node.records, node.state.rounds.size]).toEqual([[], 1])
  })

  it("repeats a commit until all participants have executed it; then an end record empties its log", () => {
    const node = new Node().begin(tx(1)).vote(b, tx(1), "yes").vote(c, tx(1), "yes")
    node.hear(b, { _tag: "Ack", transaction: tx(1) })
    expect(node.fire("resend", tx(1)).sent).toEqual([[c, "commit"]])
    node.hear(c, { _tag: "Ack", transaction: tx(1) })
    expect(node.records).toEqual([{ _tag: "End", transaction: tx(1) }])
    expect([node.state.durable.commits.size, node.state.deliveries.size]).toEqual([0, 0])
  })

  it("if a replicated log decides, lets the log forget a commit only after its own end record is durable", () => {
    const node = new Node(a, { decision: "log" }).begin(tx(1), [b]).vote(b, tx(1), "yes")
    node.ask({ _tag: "Settled", transaction: tx(1), decision: "commit", participants: [b] })
    const ended = node.hear(b, { _tag: "Ack", transaction: tx(1) }).said.filter((one) => one._tag === "Emit")
    expect(ended).toMatchObject([{ event: { _tag: "Ended" }, gated: true }])
    const next = node.restarted() // the log has not received this, and reports the commit again
    expect(next.ask({ _tag: "Settled", transaction: tx(1), decision: "commit", participants: [b] }).events)
      .toEqual(["Ended"])
  })

  it("skips participants with nothing to commit, and writes nothing if no others remain", () => {
    const some = new Node().begin(tx(1)).vote(b, tx(1), "read-only").vote(c, tx(1), "yes")
    expect([some.records, some.sent]).toEqual([
      [{ _tag: "Commit", transaction: tx(1), participants: [c] }],
      [[c, "commit"]]
    ])
    const all = new Node().begin(tx(1)).vote(b, tx(1), "read-only").vote(c, tx(1), "read-only")
    expect([all.records, all.sent, all.replies]).toEqual([[], [], [{ _tag: "Committed" }]])
  })

  it("executes a repeated transaction only once, and answers with its outcome, also after a crash", () => {
    const committed = new Node().begin(tx(1)).vote(b, tx(1), "yes").vote(c, tx(1), "yes")
    expect(committed.begin(tx(1)).replies).toEqual([{ _tag: "Committed" }])
    expect(committed.restarted().begin(tx(1)).replies).toEqual([{ _tag: "Committed" }])
    const lost = new Node().begin(tx(1)).restarted()
    expect(lost.begin(tx(1)).replies).toEqual([{ _tag: "Aborted", reason: "CoordinatorRecovered" }])
    expect(lost.begin(tx(1, 2)).sent).toEqual([[b, "Prepare"], [c, "Prepare"]])
  })

  it("answers participants in doubt from its log: commit or abort, and nothing while it is undecided", () => {
    const inquire = { _tag: "Inquire", life: 0 } as const
    const node = new Node().begin(tx(1)).begin(tx(2)).vote(b, tx(1), "yes").vote(c, tx(1), "yes")
    expect(node.hear(b, { ...inquire, transaction: tx(2) }).sent).toEqual([])
    const next = node.restarted()
    expect(next.hear(b, { ...inquire, transaction: tx(1) }).sent).toEqual([[b, "commit"]])
    expect(next.hear(b, { ...inquire, transaction: tx(2) }).sent).toEqual([[b, "abort"]])
  })

  it("that lost its disk does not answer about incarnations that it does not remember", () => {
    expect(new Node().hear(b, { _tag: "Inquire", life: 0, transaction: tx(7, 3) }).sent).toEqual([])
  })
})

describe("a participant", () => {
  const vote = (
    vote: "yes" | "no" | "read-only",
    sequence = 1
  ) => ({ _tag: "Vote", transaction: tx(sequence), vote } as const)
  const decision = (decision: "commit" | "abort") => ({ _tag: "Decision", transaction: tx(1), decision } as const)

  it("writes its promise to disk before it votes yes, and repeats the same vote", () => {
    const node = new Node(b).prepare(tx(1)).ask(vote("yes"))
    expect(node.records).toMatchObject([{ _tag: "Prepared", transaction: tx(1) }])
    expect(node.said.find((one) => one._tag === "Send")).toMatchObject({ gated: true, message: { vote: "yes" } })
    expect(node.prepare(tx(1)).sent).toEqual([[a, "yes"]])
    expect(node.restarted().prepare(tx(1)).sent).toEqual([[a, "yes"]])
  })

  it("acknowledges a commit only after its application has executed it, and again at each repetition", () => {
    const node = new Node(b).prepare(tx(1)).ask(vote("yes")).hear(a, decision("commit"))
    expect([node.sent, node.events]).toEqual([[], ["Decided"]])
    expect(node.ask({ _tag: "Done", transaction: tx(1) }).sent).toEqual([[a, "Ack"]])
    expect(node.hear(a, decision("commit")).sent).toEqual([[a, "Ack"]])
  })

  it("asks the coordinator first, at growing intervals, and its peers when a coordinator would have aborted", () => {
    const node = new Node(b, { inquireInterval: 500, voteTimeout: 1_500 }).prepare(tx(1)).ask(vote("yes"))
    const asked = [1, 2, 3].map(() => node.fire("inquire", tx(1)).sent.map(([to]) => to))
    expect(asked).toEqual([[a], [a, c], [a, c]])
    expect(node.said).toContainEqual(expect.objectContaining({ _tag: "SetTimer", min: 4_000 }))
  })

  it("accepts decisions only from its coordinator and its peers", () => {
    const node = new Node(b).prepare(tx(1)).ask(vote("yes"))
    expect(node.hear(stranger, decision("abort")).events).toEqual([])
    expect(node.hear(c, decision("abort")).events).toEqual(["Decided"])
  })

  it("forgets outcomes when no vote on them can count, and ignores later messages about them", () => {
    const node = new Node(b)
    for (let sequence = 1; sequence <= 200; sequence++) {
      node.prepare(tx(sequence), sequence).ask(vote("no", sequence))
    }
    expect(node.state.durable.outcomes.size).toBeLessThan(100)
    expect(node.prepare(tx(1)).events).toEqual([])
    expect(node.restarted().prepare(tx(1)).events).toEqual([])
  })

  it("writes a refusal before its stores abort what a crash has left, and then votes no", () => {
    const node = new Node(b).ask({ _tag: "Recovered", transactions: [tx(1)] })
    expect(node.said.at(-1)).toMatchObject({ gated: true, event: { decision: "abort" } })
    expect(node.restarted().prepare(tx(1)).sent).toEqual([[a, "no"]])
  })

  it("presumes no abort for what it may have committed and forgotten, or for another cluster", () => {
    const transactions = [tx(1), tx(1, 1, stranger), tx(1, 70_000_001, b)]
    expect(new Node(b).prepare(tx(50), 50).ask({ _tag: "Recovered", transactions }).events).toEqual([])
  })

  describe("that a peer asks", () => {
    const ask = (node: Node, life: number) => node.hear(c, { _tag: "Inquire", transaction: tx(1), life })

    it("permanently refuses a transaction for which it has not voted yes", () => {
      const node = ask(new Node(b), 0)
      expect(node.sent).toEqual([[c, "abort"]])
      expect(node.prepare(tx(1)).sent).toEqual([[a, "no"]])
      expect(node.restarted().prepare(tx(1)).sent).toEqual([[a, "no"]])
    })

    it("does not answer if it has voted yes, or may have had nothing to commit", () => {
      expect(ask(new Node(b).prepare(tx(1)).ask(vote("yes")), 0).sent).toEqual([])
      const reader = new Node(b).prepare(tx(1)).ask(vote("read-only"))
      expect(ask(reader, 0).sent).toEqual([])
      expect(ask(reader.restarted(), 0).sent).toEqual([])
    })

    it("does not pass on its no to a repeated request, if it may have voted read-only before a restart", () => {
      const restarted = new Node(b).prepare(tx(1)).ask(vote("read-only")).restarted()
      expect(ask(restarted.prepare(tx(1)).ask(vote("no")), 0).sent).toEqual([])
    })

    it("also refuses after a restart, if the coordinator knew of the restart when the transaction began", () => {
      expect(ask(new Node(b).restarted(), 2).sent).toEqual([[c, "abort"]])
    })
  })

  it("counts its read-only votes only against their own coordinator, which may stay silent", () => {
    const node = new Node(b, { maxTransactions: 2 })
    for (const sequence of [1, 2]) node.prepare(tx(sequence)).ask(vote("read-only", sequence))
    expect(node.prepare(tx(3)).sent).toEqual([[a, "no"]])
    expect(node.prepare(tx(1, 1, c)).events).toEqual(["PrepareWanted"])
  })

  it("accepts an operator's decision, and reports if it was wrong", () => {
    const node = new Node(b).prepare(tx(1)).ask(vote("yes"))
    const resolve = (decision: "commit" | "abort") =>
      node.ask({ _tag: "Resolve", transaction: tx(1), decision }).replies
    expect(resolve("commit")).toEqual([{ _tag: "Resolved", resolved: "commit", decision: undefined }])
    expect(node.hear(a, decision("abort")).events).toEqual(["Mismatch"])
    expect(resolve("commit")).toMatchObject([{ resolved: "commit", decision: "abort" }])
    expect(node.state.durable.heuristics.size).toBe(1)
    expect(resolve("abort")).toMatchObject([{ resolved: "commit", decision: "abort" }])
    expect(node.state.durable.heuristics.size).toBe(0)
  })
})

it("refuses limits and times that are not positive", () => {
  expect(() => protocol({ voteTimeout: 0 })).toThrow("two-phase commit: voteTimeout must be positive, got 0")
})
