import { describe, expect, it } from "@effect/vitest"
import * as Register from "synod/lab/catalogue/packs/Register"
import { broken, judged } from "./scripts.js"

interface Run {
  readonly waits?: string
  readonly down?: string
  readonly isWrong?: boolean
  readonly hasRead?: boolean
}

const of = (states: ReadonlyArray<Run>, level: Register.Observation<unknown>["level"] = "linearizable") =>
  broken(judged([{}, ...states], (now) =>
    Register.claims({
      clients: ["a", "b"],
      level,
      isConsistent: (at) => now(at).isWrong !== true,
      isWaiting: (at, client) => (now(at).waits ?? "").includes(client),
      isUp: (at, client) => !(now(at).down ?? "").includes(client),
      hasRead: (at) => now(at).hasRead === true
    })))

describe("the register pack", () => {
  it("holds if all clients get consistent answers", () => {
    expect(of([{ waits: "ab" }, { waits: "b" }, { hasRead: true }])).toEqual({})
  })

  it("checks the declared consistency level", () => {
    for (const level of ["linearizable", "sequential", "causal"] as const) {
      expect(of([{ waits: "a" }, { isWrong: true, hasRead: true }], level)).toEqual({ [level]: "violated in 2" })
    }
  })

  it("operations return: violated if a client waits forever, but not if it is down", () => {
    expect(of([{ waits: "ab" }, { waits: "b", hasRead: true }])).toEqual({ "operations return": "violated in 2" })
    expect(of([{ waits: "b" }, { waits: "b", down: "b", hasRead: true }])).toEqual({})
  })

  it("reads see writes: violated if no read ever returns a written value", () => {
    expect(of([{}])).toEqual({ "reads see writes": "violated" })
  })
})
