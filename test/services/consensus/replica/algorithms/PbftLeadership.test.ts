/** What a replica of PBFT reports after it has left a view. */
import { leadershipOf } from "synod/services/consensus/internal/replica/algorithms/pbftLeadership"
import { expect, it } from "vitest"
import { configOf, names } from "../../../../protocols/pbft/cluster.js"

const nodes = names(4)
const [n1, n2, n3, n4] = nodes
const config = configOf(n1, { nodes })
const working = (node, view = 1) => ({ node, view, isActive: true, isDoubting: false })

const changeAfter = (sequence) => ({ signer: n4, view: 2, checkpoint: { sequence: 0 }, prepared: [{ sequence }] })

/** The leadership at n1, which waits for view 2. */
const ahead = (standings, changes = []) =>
  leadershipOf(config, { self: n1, executed: 5, durable: { view: 2, leaving: {} }, standings, changes })

it("a replica that has left alone follows the view that the others keep", () => {
  expect(ahead([n2, n3, n4].map((node) => working(node)))).toEqual({ role: "follower", term: 1, leader: n2 })
})

it("it disregards the view change of a replica that has lost its disk since, and works on", () => {
  expect(ahead([n2, n3, n4].map((node) => working(node)), [changeAfter(4)]).leader).toBe(n2)
})

it.each([
  ["too few have reported", [working(n2), working(n3)], []],
  ["one doubts", [working(n2), working(n3), { ...working(n4), isDoubting: true }], []],
  ["one is in another view", [working(n2), working(n3), working(n4, 0)], []],
  ["one has left since its report", [working(n2), working(n3), working(n4)], [changeAfter(5)]],
  ["it was their primary", [working(n2, 0), working(n3, 0), working(n4, 0)], []]
])("it knows no leader if %s", (_, standings, changes) => {
  expect(ahead(standings, changes)).toEqual({ role: "candidate", term: 2, leader: undefined })
})
