/** The rules by which two clusters of one name keep from both serving, without nodes or a network. */
import { describe, expect, it } from "@effect/vitest"
import { advance, problemOf } from "synod/cluster/internal/rivalry"

const machine = "bank"

/** A node of the cluster `members`, whose settings name the nodes a to e. */
const nodeOf = (node: string, history: number | undefined, members: string, more = {}) => ({
  node,
  history: history === undefined ? undefined : [history],
  members: [...members],
  hasLeader: true,
  isRunning: true,
  isBare: false,
  peers: [..."abcde"],
  tokens: [],
  meetings: [],
  ...more
})

const standingsOf = ({ hasLeader, isRunning, members }) => isRunning ? [{ machine, members, hasLeader }] : []

/** Lets a node look at these peers, and returns its problem. */
const look = (self, ...others) => {
  const peers = others.map((peer) => ({
    node: peer.node,
    historyOf: () => peer.history,
    rivals: peer.isBare ? undefined : { peers: peer.peers, standings: standingsOf(peer), meetings: peer.meetings }
  }))
  self.meetings = advance(self.meetings, {
    self: self.node,
    historyOf: () => self.history,
    standings: standingsOf(self),
    tokens: self.tokens,
    isStarting: self.isStarting,
    peers
  })
  return problemOf(self.meetings, peers)
}

const tokensIn = (problem) => /SYNOD_ACCEPT_DISK=(\S+)/.exec(problem)?.[1]!.split(",")

const met = () => {
  const [a, b, c, d] = [nodeOf("a", 1, "ac"), nodeOf("b", 2, "bd"), nodeOf("c", 1, "ac"), nodeOf("d", 2, "bd")]
  return { a, b, c, d, ofA: tokensIn(look(a, b)), ofB: tokensIn(look(b, a)) }
}

describe("a rival", () => {
  it("stops the members of the node that has met it, also while it is away", () => {
    const { a, c } = met()
    expect(look(c)).toBeUndefined()
    expect(look(c, a)).toContain("the data of b belong to another cluster")
    expect(look(c)).toContain("the data of b")
  })

  it("is forgotten when it is blank or has our history, and not when it only starts", () => {
    for (const history of [undefined, 1]) {
      const { a, c } = met()
      look(c, a)
      expect(look(a, nodeOf("b", undefined, "", { isRunning: false }))).toBeDefined()
      expect(look(a, nodeOf("b", history, ""))).toBeUndefined()
      // a member that has missed this does not bring it back
      expect([look(a, c), look(c, a)]).toEqual([undefined, undefined])
      expect(look(a, nodeOf("b", 2, "bd"))).toBeDefined()
    }
  })

  it("may run on a bare Consensus", () => {
    expect(look(nodeOf("a", 1, "ac"), nodeOf("b", 2, "b", { isBare: true }))).toContain("the data of b")
    expect(look(nodeOf("a", 1, "ac"), nodeOf("c", 1, "ac", { isBare: true }))).toBeUndefined()
  })

  it("is no node whose replica has stopped, and no node of unknown history", () => {
    expect(look(nodeOf("a", 1, "ac"), nodeOf("b", 2, "b", { isRunning: false }))).toBeUndefined()
    expect(look(nodeOf("a", 1, "ac"), nodeOf("b", 2, "b", { history: [] }))).toBeUndefined()
  })
})

describe("a member with another history", () => {
  it.each([
    ["is alone", nodeOf("c", 2, "c", { peers: [] })],
    ["has the folder of a twin cluster", nodeOf("c", 2, "abc", { hasLeader: false })],
    ["runs on a bare Consensus", nodeOf("c", 2, "c", { isBare: true })]
  ])("does not stop the majority if it %s", (_, stray) => {
    expect(look(nodeOf("a", 1, "abc"), stray)).toBeUndefined()
  })

  it.each([
    ["has its own members", "cde", [..."abcde"], [false, true]],
    ["does not list the old majority", "cde", [..."cde"], [true, undefined]],
    ["has us as a member too", "acd", [..."abcde"], [true, true]]
  ])("never serves beside the majority if it %s", (_, members, peers, stopped) => {
    const [a, c] = [nodeOf("a", 1, "abc"), nodeOf("c", 2, members, { peers })]
    expect([look(a, c) !== undefined, peers.includes("a") ? look(c, a) !== undefined : undefined]).toEqual(stopped)
  })

  it("stops the old majority once an operator has kept it", () => {
    const [a, c] = [nodeOf("a", 1, "abc"), nodeOf("c", 2, "cde")]
    c.tokens = tokensIn(look(c, a))
    expect(look(c, a)).toBeUndefined()
    expect(look(a, c)).toContain("An operator has kept the data of c")
  })
})

describe("a decision", () => {
  it("holds for each node of both histories, and leaves the other side no token", () => {
    const { a, b, c, d, ofA, ofB } = met()
    c.tokens = ofA
    expect([look(c, a), look(a, c, b, d)]).toEqual([undefined, undefined])
    expect(tokensIn(look(b, a))).toBeUndefined()
    b.tokens = d.tokens = [...ofA!, ...ofB!]
    expect([look(b), look(d, b)]).toEqual(Array(2).fill(expect.stringContaining("An operator has kept the data of a")))
  })

  it("concerns no other history", () => {
    const { a, ofA } = met()
    a.tokens = ofA
    expect(look(a)).toBeUndefined()
    expect(look(a, nodeOf("b", 3, "b"))).toContain("the data of b")
  })

  it("must be made again if both sides were kept while they were apart", () => {
    const { a, b, ofA, ofB } = met()
    ;[a.tokens, b.tokens] = [ofA, ofB]
    expect([look(a), look(b)]).toEqual([undefined, undefined])
    expect([look(a, b), look(b, a)]).toEqual(Array(2).fill(expect.stringContaining("Both sides have been kept")))
    b.tokens = tokensIn(look(b, a))
    expect([look(b, a), look(a, b)]).toEqual([undefined, expect.stringContaining("An operator has kept the data of b")])
  })
})

describe("a rival on a bare Consensus, which keeps serving,", () => {
  const bare = nodeOf("b", 2, "bd", { isBare: true })

  it("must be stopped before a token is offered or counts", () => {
    const a = nodeOf("a", 1, "ac")
    const problem = look(a, bare)
    expect([tokensIn(problem), problem]).toEqual([undefined, expect.stringContaining("stop all its nodes first")])
    a.tokens = tokensIn(look(a))
    expect(look(a, bare)).toContain("ignores SYNOD_ACCEPT_DISK")
    // after a restart, the rival may only not have connected yet
    expect(look(Object.assign(a, { isStarting: true }))).toContain("stop all its nodes first")
    expect(look(Object.assign(a, { isStarting: false }))).toBeUndefined()
  })

  it("stops each member of the side that was kept when it returns, until a new token is given", () => {
    const [a, c] = [nodeOf("a", 1, "ac"), nodeOf("c", 1, "ac")]
    look(a, bare)
    c.tokens = tokensIn(look(c, a))
    expect([look(c, a), look(a, c)]).toEqual([undefined, undefined])
    expect([look(a, c, bare), look(c, a)]).toEqual(Array(2).fill(expect.stringContaining("the data of b")))
    c.tokens = tokensIn(look(c, a))
    expect([look(c, a), look(a, c)]).toEqual([undefined, undefined])
  })
})
