import { describe, expect, it } from "@effect/vitest"
import { check } from "synod/lab/checker/Checker"
import * as Catalog from "../../models/Catalog.js"

describe("transactions in one commit, checked to exhaustion", () => {
  it.each<readonly [name: string, parameters: Readonly<Record<string, string | number>>, states: number]>([
    ["opposite transfers through a crash", { crashes: 1 }, 2_985],
    ["opposite transfers, a late batch and a refusal", { copies: 1, failures: 1 }, 718],
    ["two ordinary writes through a crash", { workload: "writes", crashes: 1 }, 7_464],
    ["two ordinary reads through a handover", { workload: "reads", handovers: 1 }, 4_793],
    ["parts that only read through a handover", { workload: "skew", handovers: 1 }, 2_977],
    ["a repeated key through a crash", { workload: "key", crashes: 1 }, 640],
    ["a repeated key and a former owner", { workload: "key", expulsions: 1 }, 1_155],
    ["three parts through two crashes", { workload: "purchase", crashes: 2 }, 5_176],
    ["three parts, a former owner and a refusal", { workload: "purchase", expulsions: 1, failures: 1 }, 2_877]
  ])("%s: each call ends, is atomic and is strictly serializable", (_, parameters, states) => {
    const { distinctStates, end, properties } = Catalog.build(
      Catalog.find("one-commit")!,
      { parameters: { crashes: 0, ...parameters } },
      { system: () => undefined, actions: (model) => check(model, { maxStates: 10_000 }) }
    )!
    expect(properties.filter(({ verdict }) => verdict !== "holds")).toEqual([])
    expect({ distinctStates, end }).toEqual({ distinctStates: states, end: "exhausted" })
  })
})
