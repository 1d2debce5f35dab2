import { preferredTo } from "synod/protocols/placement/Standby"
import { expect, it } from "vitest"

const ids = ["a", "b", "c"]
const subsets = (items) => items.reduce((all, item) => [...all, ...all.map((one) => [...one, item])], [[]])
const allTypes = ["X", "Y", "Z"]
const lists = subsets(allTypes).slice(1)
const fleets = lists.flatMap((a) => lists.flatMap((b) => lists.map((c) => ({ a, b, c }))))

it("three hosts come to rest with equal types that no other host exceeds: all types, each start, each order", () => {
  for (const types of fleets) {
    const settled = new Set()
    const visit = (serving, path) => {
      const key = serving.join("")
      if (settled.has(key)) return
      expect(path).not.toContain(key)
      const hosts = ids.map((id) => ({ id, isServing: serving.includes(id), types: types[id] }))
      const mayServe = (host) => {
        const leftOut = new Set(allTypes.filter((type) => !host.types.includes(type)))
        return preferredTo(host, leftOut, hosts.filter((other) => other !== host)) === undefined
      }
      const due = hosts.filter((host) => mayServe(host) !== host.isServing).map(({ id }) => id)
      for (const moving of subsets(due).slice(1)) {
        visit(ids.filter((id) => serving.includes(id) !== moving.includes(id)), [...path, key])
      }
      if (due.length === 0) {
        const served = types[serving[0]]
        expect(ids.filter((id) => served.every((type) => types[id].includes(type)))).toEqual(serving)
        expect(serving.every((id) => types[id] === served)).toBe(true)
      }
      settled.add(key)
    }
    for (const serving of subsets(ids)) visit(serving, [])
  }
})
