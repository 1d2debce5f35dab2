import { areCut, shouldServe } from "synod/protocols/placement/Cuts"
import { expect, it } from "vitest"

const ids = ["a", "b", "c", "d"]
const pairs = ids.flatMap((a, i) => ids.slice(i + 1).map((b) => [a, b]))
const subsets = (items) => items.reduce((all, item) => [...all, ...all.map((one) => [...one, item])], [[]])

it("four hosts come to rest as a connected set that is never empty: each graph, each start, each order", () => {
  for (const graph of subsets(pairs)) {
    const settled = new Set()
    const visit = (serving, path) => {
      const key = serving.join("")
      if (settled.has(key)) return
      expect(key).not.toBe("")
      expect(path).not.toContain(key)
      const hosts = ids.map((id, i) => ({
        id,
        rank: i + 1,
        isServing: serving.includes(id),
        cuts: graph.filter(([from]) => from === id).map(([, to]) => to)
      }))
      const due = hosts.filter((host) => shouldServe(host, hosts) !== host.isServing).map(({ id }) => id)
      for (const moving of subsets(due).slice(1)) {
        visit(ids.filter((id) => serving.includes(id) !== moving.includes(id)), [...path, key])
      }
      for (const host of due.length === 0 ? hosts : []) {
        expect(hosts.some((other) => other.isServing && areCut(host, other))).toBe(!host.isServing)
      }
      settled.add(key)
    }
    for (const serving of subsets(ids).slice(1)) visit(serving, [])
  }
})
