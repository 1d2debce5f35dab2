/** The checker of appends to lists agrees with the test cases of Elle. */
import { describe, expect, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import type { ListOperation, ListTransaction, Ordering, Result } from "synod/lab/consistency/ListAppend"
import { AppendedTwice, check } from "synod/lab/consistency/ListAppend"
import { corpus } from "../../corpora.js"

const file = corpus("elle", "list-append-cases.json")

/** The format of the corpus. */
interface Case {
  readonly name: string
  readonly history: ReadonlyArray<{
    readonly process: number
    readonly type: "invoke" | "ok"
    readonly value: ReadonlyArray<
      readonly ["append", string, number] | readonly ["r", string, ReadonlyArray<number> | null]
    >
  }>
  readonly anomalies: ReadonlyArray<string>
  readonly ruledOut: ReadonlyArray<string>
  readonly stillHolds: ReadonlyArray<string>
}

const operationsOf = (value: Case["history"][number]["value"]): ReadonlyArray<ListOperation> =>
  value.map((step) =>
    step[0] === "append"
      ? { kind: "append", key: step[1], value: step[2] }
      : { kind: "read", key: step[1], values: step[2] ?? [] }
  )

/** A completion without an invocation counts as its own invocation. */
const transactionsOf = ({ history }: Case): ReadonlyArray<ListTransaction> =>
  history.flatMap(({ process, type, value }, at): ReadonlyArray<ListTransaction> => {
    if (type === "invoke") return []
    const call = history.findLastIndex((event, i) => i < at && event.process === process && event.type === "invoke")
    return [{
      process,
      outcome: "committed",
      operations: operationsOf(value),
      call: call < 0 ? at : call,
      return: at
    }]
  })

const found = (result: Result | AppendedTwice): Extract<Result, { verdict: "inconsistent" }> => {
  if (result instanceof AppendedTwice || result.verdict !== "inconsistent") throw new Error("no anomaly was found")
  return result
}

describe.skipIf(file === undefined)("corpus elle (needs SYNOD_CORPORA)", () => {
  const cases: ReadonlyArray<Case> = file === undefined ? [] : JSON.parse(readFileSync(file, "utf8"))

  it("every labelled case has its anomalies and rules out its levels", () => {
    expect(cases).toHaveLength(5)
    for (const each of cases) {
      const order = /-(process|realtime)$/.exec(each.anomalies[0]!)?.[1] as Ordering | undefined
      const result = found(check(transactionsOf(each), { ordering: order ?? "none" }))
      expect([each.name, result.anomalies.map(({ name }) => name).toSorted()]).toEqual([
        each.name,
        each.anomalies.toSorted()
      ])
      expect([each.name, [...result.ruledOut].toSorted()]).toEqual([each.name, each.ruledOut.toSorted()])
    }
  })

  it("cases labelled serializable are consistent without session order and real time", () => {
    const still = cases.filter(({ stillHolds }) => stillHolds.includes("serializable"))
    expect(still.map(({ name }) => name)).toEqual(["strong-SI", "G-nonadjacent-process"])
    for (const each of still) expect(check(transactionsOf(each))).toMatchObject({ verdict: "consistent" })
  })
})
