import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import type { Cell } from "synod/actor/internal/Cell"
import { Children } from "synod/actor/internal/Children"

const names = ["a", "b", "a-1", "a-2", "a-3", "a-9"]

describe("Children", () => {
  it("behave like a list, for given and generated names and for every lookup", async () => {
    const pick = FastCheck.nat(5)
    const command = FastCheck.tuple(FastCheck.constantFrom("number", "number", "choose", "end", "look" as const), pick)
    await FastCheck.assert(FastCheck.property(FastCheck.array(command, { maxLength: 30 }), (commands) => {
      const children = new Children<Cell>()
      let expected: Array<Cell> = []
      const add = (name: string) => {
        // `Children` reads only these fields, and the neighbours that it writes itself
        const cell = { name, options: { shutdownMillis: 0 } } as Cell
        children.add(cell)
        expected.push(cell)
      }
      for (const [what, n] of commands) {
        const name = names[n]!
        const known = expected.find((cell) => cell.name === name)
        if (what === "number") {
          const fresh = children.freshName("a")
          expect(expected.map((cell) => cell.name)).not.toContain(fresh)
          add(fresh)
        } else if (what === "look") expect(children.get(name)).toBe(known)
        else if (what === "choose" && children.get(name) === undefined) add(name)
        else if (what === "end" && expected[n] !== undefined) {
          children.remove(expected[n])
          expected = expected.filter((_, i) => i !== n)
        }
        expect(children.inStartOrder()).toEqual(expected)
        expect(children.size).toBe(expected.length)
      }
    }))
  })
})
