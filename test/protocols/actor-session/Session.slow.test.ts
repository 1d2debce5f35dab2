import { describe, expect, it } from "@effect/vitest"
import { check } from "synod/lab/checker/Checker"
import * as Catalog from "../../models/Catalog.js"

/** Checks the session to exhaustion. Returns the number of states, and the claims that do not hold. */
const checkSession = (parameters: { readonly [name: string]: number }) =>
  Catalog.build(
    Catalog.find("actor-session")!,
    { parameters },
    {
      system: () => undefined,
      actions: (model) => {
        const { distinctStates, end, properties } = check(model)
        return { distinctStates, end, wrong: properties.filter(({ verdict }) => verdict !== "holds") }
      }
    }
  )!

describe("the session between actor systems, checked to exhaustion", () => {
  it.each([
    [{}, 1_373],
    [{ watches: 0, messages: 3, losses: 0 }, 720],
    [{ watches: 0, drops: 0, losses: 2, restarts: 1, delays: 1 }, 1_921]
  ])("%j: both sides agree, each watch fires once, and all is told", (parameters, distinctStates) => {
    expect(checkSession(parameters)).toEqual({ distinctStates, end: "exhausted", wrong: [] })
  })
})
