import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { checkFile, type Consistency, type Model } from "synod/lab/consistency/CheckFile"
import { ImportError, parse, toSynod } from "synod/lab/consistency/Import"
import { scaled, sized } from "../../scale.js"

type Step = readonly ["r" | "w", string, number | null]

interface Txn {
  readonly call: number
  readonly return: number
  readonly outcome: "ok" | "fail" | "info"
  readonly steps: ReadonlyArray<Step>
}

/** Each transaction has its own process. */
const textOf = (transactions: ReadonlyArray<Txn>): string =>
  transactions.flatMap(({ call, outcome, return: end, steps }, process) => [
    {
      at: call,
      event: { type: "invoke", process, f: "txn", value: steps.map(([f, k, v]) => [f, k, f === "r" ? null : v]) }
    },
    { at: end, event: { type: outcome, process, ...(outcome === "ok" ? { value: steps } : {}) } }
  ]).sort((a, b) => a.at - b.at).map(({ event }) => JSON.stringify(event)).join("\n")

/** Is there an order of the transactions that took effect, in which each read returns the latest write? */
const isExplained = (transactions: ReadonlyArray<Txn>, inRealTime: boolean): boolean => {
  const extend = (left: ReadonlyArray<Txn>, state: { readonly [key: string]: number | null }): boolean =>
    left.every(({ outcome }) => outcome !== "ok") || left.some((next) => {
      if (inRealTime && left.some((other) => other.outcome === "ok" && other.return < next.call)) return false
      const after = { ...state }
      for (const [f, key, value] of next.steps) {
        if (f === "w") after[key] = value
        else if (next.outcome === "ok" && (after[key] ?? null) !== value) return false
      }
      return extend(left.filter((other) => other !== next), after)
    })
  return extend(transactions.filter(({ outcome }) => outcome !== "fail"), {})
}

const anyHistory = FastCheck.array(
  FastCheck.record({
    span: FastCheck.tuple(FastCheck.nat(9), FastCheck.nat(5)),
    outcome: FastCheck.constantFrom<Txn["outcome"]>("ok", "ok", "ok", "ok", "info", "fail"),
    steps: FastCheck.array(
      FastCheck.tuple(
        FastCheck.constantFrom("r", "w"),
        FastCheck.constantFrom("x", "y", "z"),
        FastCheck.constantFrom(null, 1, 2)
      ),
      { minLength: 1, maxLength: 3 }
    )
  }),
  { minLength: 1, maxLength: 5 }
).map((shapes) =>
  shapes.map(({ outcome, span: [begin, length], steps }, i): Txn => ({
    call: 100 * begin + i,
    return: 100 * (begin + length) + 50 + i,
    outcome,
    steps: steps as ReadonlyArray<Step>
  }))
)

const verdict = (text: string, model: Model, consistency: Consistency) => {
  const result = checkFile(text, { format: "synod", model, consistency })
  if (result instanceof ImportError) return result.message
  return result.verdict
}

describe("transactions on registers", () => {
  it("agree with a brute force over all orders, for strict serializability and serializability", async () => {
    const counts = { consistent: 0, inconsistent: 0 }
    await FastCheck.assert(
      FastCheck.property(anyHistory, (transactions) => {
        const text = textOf(transactions)
        const strict = isExplained(transactions, true) ? "consistent" : "inconsistent"
        counts[strict]++
        expect(verdict(text, "kv", "linearizable")).toBe(strict)
        const serializable = verdict(text, "kv", "serializable")
        if (serializable !== "unknown") {
          expect(serializable).toBe(isExplained(transactions, false) ? "consistent" : "inconsistent")
        }
      }),
      { numRuns: scaled(800, 3_000), seed: 26 }
    )
    expect(Math.min(counts.consistent, counts.inconsistent)).toBeGreaterThan(sized(80, 300))
  })

  it("are equal after export and import", () => {
    const text = textOf([
      { call: 0, return: 3, outcome: "ok", steps: [["r", "x", 1], ["w", "x", 2]] },
      { call: 1, return: 2, outcome: "info", steps: [["w", "x", 1], ["r", "y", null]] }
    ])
    const imported = parse(text, "synod")
    if (imported instanceof ImportError) throw imported
    expect(parse(toSynod(imported.history), "synod")).toHaveProperty("history", imported.history)
  })

  it("errors: a completion with other steps, a level for lists, a mixture with single operations", () => {
    const text = textOf([{ call: 0, return: 1, outcome: "ok", steps: [["w", "x", 1]] }])
    expect(
      verdict(
        text.replace("[[\"w\",\"x\",1]]}", "[[\"w\",\"x\",2]]}").split("\n").toReversed().join("\n"),
        "kv",
        "linearizable"
      )
    )
      .toMatch(/^line 1: /)
    expect(verdict(text, "kv", "snapshot-isolation")).toMatch(/serializable, or a level of sessions/)
    expect(verdict(text, "list-append", "linearizable")).toMatch(/^line 1: expected appends/)
    expect(verdict(`${text}\n{"type":"invoke","process":9,"f":"get","key":"x"}`, "kv", "linearizable"))
      .toMatch(/^line 3: expected either transactions or single operations/)
  })
})

describe("transactions on lists, as Jepsen records them", () => {
  const txn = (process: number, steps: string, read = steps) => `
    {:process ${process}, :type :invoke, :f :txn, :value ${steps}}
    {:process ${process}, :type :ok, :f :txn, :value ${read}}`
  const judge = (text: string, consistency: Consistency) => {
    const result = checkFile(text, { format: "jepsen-edn", model: "list-append", consistency })
    return result instanceof ImportError ? result.message : [result.verdict, result.anomalies?.[0]?.name]
  }

  it("a later client that misses an append violates real time and nothing else", () => {
    const stale = txn(0, "[[:append x 1]]".replace("x", ":x")) + txn(1, "[[:append :x 2]]") +
      txn(2, "[[:r :x nil]]", "[[:r :x [1]]]") + txn(3, "[[:r :x nil]]", "[[:r :x [1 2]]]")
    expect(judge(stale, "linearizable")).toEqual(["inconsistent", "G-single-item-realtime"])
    for (const level of ["sequential", "serializable", "snapshot-isolation"] as const) {
      expect(judge(stale, level)).toEqual(["consistent", undefined])
    }
  })

  it("write skew is allowed up to snapshot isolation", () => {
    const skew = `
      {:process 0, :type :invoke, :f :txn, :value [[:r 1 nil] [:append 2 1]]}
      {:process 1, :type :invoke, :f :txn, :value [[:r 2 nil] [:append 1 1]]}
      {:process 0, :type :ok, :f :txn, :value [[:r 1 nil] [:append 2 1]]}
      {:process 1, :type :ok, :f :txn, :value [[:r 2 []] [:append 1 1]]}`
    expect(judge(skew, "serializable")).toEqual(["inconsistent", "G2-item"])
    expect(judge(skew, "repeatable-read")).toEqual(["inconsistent", "G2-item"])
    expect(judge(skew, "snapshot-isolation")).toEqual(["consistent", undefined])
  })

  it("the verdict is unknown if a value was appended twice", () => {
    expect(judge(txn(0, "[[:append 1 1]]") + txn(1, "[[:append 1 1]]"), "serializable")).toEqual(["unknown", undefined])
  })

  it("the error for an unsupported level names the supported ones", () => {
    expect(judge(txn(0, "[[:append 1 1]]"), "causal")).toMatch(
      /expected linearizable, sequential or an isolation level/
    )
  })
})
