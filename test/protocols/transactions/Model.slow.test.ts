import { describe, expect, it } from "@effect/vitest"
import { check } from "synod/lab/checker/Checker"
import * as Catalog from "../../models/Catalog.js"
import { inSoak } from "../../scale.js"

type Parameters = Readonly<Record<string, string | number>>

/** A name, the parameters, the number of states, and a situation that must be among them. */
type Case = readonly [string, Parameters, number, string]

const checkTransactions = (parameters: Parameters) =>
  Catalog.build(
    Catalog.find("transactions")!,
    { parameters: { takeovers: 0, timeouts: 0, ...parameters } },
    { system: () => undefined, actions: (model) => check(model, { maxStates: 60_000 }) }
  )!

const waits = "a part waits for a lock"
const aborts = "an attempt aborts while it has a lock"
const audits = "an audit sees a transfer"
const follows = "a call begins after an answer"
const retries = "a second attempt commits"
const shares = "two calls wait for one attempt"
const misses = "a former owner does not know of a lock"
const meets = "a late Settle meets the lock of another attempt"

describe("transactions, checked to exhaustion", () => {
  it.each<Case>([
    ["opposite transfers through a takeover and a timeout", { takeovers: 1, timeouts: 1 }, 5_737, waits],
    ["opposite transfers and a late notice", { copies: 1 }, 1_050, meets],
    ["an audit through a takeover", { workload: "audit", takeovers: 1 }, 1_642, audits],
    ["an ordinary write and a part that fails", { workload: "write", takeovers: 1, failures: 1 }, 511, aborts],
    ["two ordinary reads", { workload: "reads" }, 367, follows],
    ["a repeated key through a takeover", { workload: "key", takeovers: 1, timeouts: 1 }, 600, retries],
    ["a repeated key and a late notice", { workload: "key", timeouts: 1, copies: 1 }, 368, retries],
    ["a repeated key and a lost acknowledgement", { workload: "key", failures: 1, drops: 1 }, 113, shares],
    ["a handler's transaction and a former owner", { workload: "started", timeouts: 1, expulsions: 1 }, 1_026, misses],
    ["a handler's transaction and a late notice", { workload: "started", timeouts: 1, copies: 1 }, 225, retries],
    ["three parts and a timeout", { workload: "purchase", timeouts: 1 }, 1_162, aborts],
    ["opposite transfers in one partition", { partitions: "shared", takeovers: 1 }, 2_636, waits],
    ...inSoak<Case>(
      ["opposite transfers and an audit", { workload: "bank" }, 4_388, audits],
      ["opposite transfers through a takeover and a failure", { takeovers: 1, failures: 1 }, 4_883, aborts],
      ["an audit and a former owner", { workload: "audit", expulsions: 1 }, 10_815, misses],
      ["two ordinary reads through a takeover", { workload: "reads", takeovers: 1 }, 1_970, follows],
      ["three parts through a takeover", { workload: "purchase", takeovers: 1 }, 6_380, audits],
      ["three parts in one partition", { workload: "purchase", partitions: "shared", copies: 1 }, 4_382, meets],
      [
        "a key through five faults",
        { workload: "key", takeovers: 2, timeouts: 1, copies: 1, drops: 1 },
        52_122,
        retries
      ]
    )
  ])("%s: each call ends, is atomic and is strictly serializable", (_, parameters, states, witness) => {
    const { distinctStates, end, properties } = checkTransactions(parameters)
    expect(properties.filter(({ verdict }) => verdict !== "holds")).toEqual([])
    expect(properties.map(({ name }) => name)).toContain(witness)
    expect({ distinctStates, end }).toEqual({ distinctStates: states, end: "exhausted" })
  })
})
