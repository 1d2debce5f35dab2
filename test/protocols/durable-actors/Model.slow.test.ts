import { describe, expect, it } from "@effect/vitest"
import { check } from "synod/lab/checker/Checker"
import * as Catalog from "../../models/Catalog.js"
import { inSoak } from "../../scale.js"

/** Checks the protocol to exhaustion. Returns the number of states, and the claims that do not hold. */
const checkActors = (parameters: { readonly [name: string]: number | string }) =>
  Catalog.build(
    Catalog.find("durable-actors")!,
    { parameters: { expulsions: 0, ...parameters } },
    {
      system: () => undefined,
      actions: (model) => {
        const { distinctStates, end, properties } = check(model, { maxStates: 20_000 })
        return { distinctStates, end, wrong: properties.filter(({ verdict }) => verdict !== "holds") }
      }
    }
  )!

describe("durable actors, checked to exhaustion", () => {
  it.each<readonly [string, Readonly<Record<string, string | number>>, number]>([
    ["a crash and a lost message", { crashes: 1, drops: 1 }, 669],
    ...inSoak(["a restart and a duplicate", { restarts: 1, duplicates: 1 }, 3_145] as const),
    ["a read at a former owner", { workload: "read", expulsions: 1 }, 3_898],
    ["sends through a crash", { workload: "sends", crashes: 1 }, 4_906],
    ["an orderly handover", { leaves: 1, delays: 1 }, 3_446],
    ["a refusal", { refusals: 1, delays: 1 }, 908],
    ["a late call of a forgotten session", { timeouts: 1, delays: 1, sweeps: 1 }, 1_114]
  ])("%s: each call ends, and takes effect at most once", (_, parameters, distinctStates) => {
    expect(checkActors(parameters)).toEqual({ distinctStates, end: "exhausted", wrong: [] })
  })
})
