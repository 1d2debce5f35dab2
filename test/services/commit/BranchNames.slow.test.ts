/** The names of prepared transactions in PostgreSQL. */
import { describe, expect, it } from "@effect/vitest"
import { Buffer } from "node:buffer"
import * as Prng from "synod/core/Prng"
import * as TxId from "synod/protocols/two-phase-commit/TxId"
import { make, maxBytes } from "synod/services/commit/internal/postgres/branchNames"
import { sized } from "../../scale.js"

const tx = (coordinator: string, epoch = 1, sequence = 1) => `${coordinator}:${epoch}:${sequence}` as TxId.TxId

describe("the names of branches", () => {
  it("law: different branches have different names, and only the participant of a branch finds it", () => {
    const prng = Prng.make(7, "names")
    const word = () =>
      Array.from({ length: 1 + prng.below(4) }, () => ["a", "b", ":", "%", "3A", "1", "#"][prng.below(7)]).join("")
    const branches = new Map<string, string>()
    const all = Array.from({ length: sized(600, 2_000) }, () => {
      const [owner, participant, coordinator] = [word(), word(), word()]
      const names = make(owner, participant)
      const branch = tx(coordinator, 1 + prng.below(3), 1 + prng.below(3))
      return { names, branch, name: names.of(branch), whose: JSON.stringify([owner, participant]) }
    })
    for (const { branch, name, names, whose } of all) {
      const one = JSON.stringify([whose, branch])
      expect(branches.get(name) ?? one).toBe(one)
      branches.set(name, one)
      expect(names.txOf(name)).toBe(branch)
    }
    const strangers = all.slice(0, 50).flatMap(({ names, whose }) =>
      all.filter((other) => other.whose !== whose && names.txOf(other.name) !== undefined)
    )
    expect(strangers).toEqual([])
  })

  it("a plain name is readable, and a long one fits", () => {
    expect(make("a", "stock").of(tx("a"))).toBe("synod:a:stock:a:1:1")
    expect(make("a", "stock:eu").of(tx("a"))).toBe("synod%:a:stock%3Aeu:a:1:1")
    const [one, other] = ["1", "2"].map((end) => make("n".repeat(255), "long ".repeat(100) + end))
    const name = one!.of(tx("é".repeat(60), 99, 1e14))
    expect(Buffer.byteLength(name)).toBeLessThanOrEqual(maxBytes)
    expect(one!.txOf(name)).toBe(tx("é".repeat(60), 99, 1e14))
    expect(other!.txOf(name)).toBeUndefined()
  })

  it("a branch that version 0.1.0 prepared is found by its participant, and by no other", () => {
    const found = (name: string, owner: string, ids: ReadonlyArray<string>) =>
      ids.filter((id) => make(owner, id).txOf(name) !== undefined)
    const ids = ["stock", "stock:eu", "eu", "stock:eu:a"]
    expect(found("synod:a:stock:a:1:1", "a", ids)).toEqual(["stock"])
    expect(found("synod:a:stock:eu:a:1:1", "a", ids)).toEqual(["stock:eu"])
    expect(found("synod:host:70:stock:host:70:1:1", "host:70", ids)).toEqual(["stock"])
    expect(make("a", "50% off").txOf("synod:a:50% off:b:1:1")).toBe(tx("b"))
    expect(make("a", "stock:eu").all(tx("a"))).toContain("synod:a:stock:eu:a:1:1")
  })
})
