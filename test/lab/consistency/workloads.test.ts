/** Jepsen's workloads in EDN and JSON, malformed results, and the place of a violation. */
import { describe, expect, it } from "@effect/vitest"
import { checkFile, type Model } from "synod/lab/consistency/CheckFile"
import { parse } from "synod/lab/consistency/Import"
import { check } from "synod/lab/consistency/Linearizability"
import { wholeSet } from "../../../src/lab/consistency/internal/wholeSet.js"
import { seedsTo } from "../../scale.js"

type Call = readonly [f: string, value: unknown, result?: unknown]

const entriesOf = (calls: ReadonlyArray<Call>) =>
  calls.flatMap((
    [f, value, result = value],
    process
  ) => [{ process, type: "invoke", f, value }, { process, type: "ok", f, value: result }])
const json = (entries: ReadonlyArray<object>) => entries.map((entry) => JSON.stringify(entry)).join("\n")
const edn = (entries: ReadonlyArray<object>) =>
  json(entries).replace(/"(\w+)":/g, ":$1 ").replace(/(:type|:f) "(\w+)"/g, "$1 :$2").replaceAll("null", "nil")

describe("a workload of Jepsen", () => {
  it.each<readonly [Model, ReadonlyArray<Call>, Call, Call]>([
    ["cas-register", [["write", 1], ["cas", [1, 2]]], ["read", null, 2], ["read", null, 1]],
    [
      "kv",
      [["put", ["k", "a"]], ["append", ["k", "b"]]],
      ["get", ["k", null], ["k", "ab"]],
      ["get", ["k", null], ["k", "a"]]
    ],
    ["counter", [["add", 2], ["add", 3]], ["read", null, 5], ["read", null, 3]],
    ["set", [["add", 2], ["add", 3]], ["read", null, [3, 2]], ["read", null, [3]]],
    ["set", [["add", [7, 2]], ["remove", [7, 2]]], ["read", [7, null], [7, []]], ["read", [7, null], [7, [2]]]],
    ["queue", [["enqueue", 1], ["enqueue", 2]], ["dequeue", null, 1], ["dequeue", null, 2]],
    ["queue", [["enqueue", 1], ["enqueue", 2]], ["drain", null, [1, 2]], ["drain", null, [1]]],
    ["stack", [["push", 1], ["push", 2]], ["pop", null, 2], ["pop", null, 1]],
    ["priority-queue", [["insert", 2], ["insert", 1]], ["take", null, 1], ["take", null, 2]],
    ["log", [["append", 1], ["append", 2]], ["read", null, [1, 2]], ["read", null, [2, 1]]],
    ["lock", [["acquire", null]], ["release", null], ["acquire", null]],
    ["reentrant-lock", [["acquire", "a"]], ["acquire", "a"], ["acquire", "b"]],
    ["fenced-lock", [["acquire", "a", 4], ["release", "a"]], ["acquire", "b", { fence: 5 }], ["acquire", "b", 4]]
  ])("on a %s is judged in both syntaxes: %j", (model, calls, right, wrong) => {
    for (const [format, write] of [["jepsen-json", json], ["jepsen-edn", edn]] as const) {
      const judged = (last: Call) => checkFile(write(entriesOf([...calls, last])), { format, model })
      expect(judged(right)).toMatchObject({ verdict: "consistent" })
      expect(judged(wrong)).toMatchObject({
        verdict: "inconsistent",
        lines: expect.arrayContaining([2 * calls.length + 2])
      })
    }
  })

  it("names the key of a violation", () => {
    const text = edn(entriesOf([["write", ["a", 1]], ["write", ["b", 1]], ["read", ["b", null], ["b", null]]]))
    expect(checkFile(text, { format: "jepsen-edn", model: "register" })).toMatchObject({ keys: ["b"], lines: [5, 6] })
  })

  it("on a growing set has the verdict of the search", () => {
    const verdicts = seedsTo(300, 1_500).map((seed) => {
      let state = seed * 7_919
      const next = (bound: number) => (state = state * 48_271 % 2_147_483_647) % bound
      const open = new Map<number, { process: number; f: string; value: number | null }>()
      const added = new Set<number>()
      const text = json(Array.from({ length: 14 }, (_, at) => {
        const client = next(3)
        const call = open.get(client)
        if (call === undefined) {
          const value = next(2) === 0 ? null : next(4)
          if (value !== null) added.add(value)
          open.set(client, { process: at, f: value === null ? "read" : "add", value })
          return { ...open.get(client), type: "invoke" }
        }
        open.delete(client)
        return {
          ...call,
          type: ["info", "fail"][next(8)] ?? "ok",
          value: call.value ?? [...added].filter(() => next(5) > 0)
        }
      }))
      const { verdict } = check(wholeSet(), parse(text, "jepsen-json", "set").history)
      expect(checkFile(text, { format: "jepsen-json", model: "set" }), text).toMatchObject({ verdict })
      return verdict
    })
    expect(new Set(verdicts)).toEqual(new Set(["consistent", "inconsistent"]))
  })
})

describe("a result", () => {
  it("that repeats the written value is an acknowledgement", () => {
    const text = json(entriesOf([["write", 3], ["read", null, 3]]))
    expect(checkFile(text, { format: "synod", model: "register" })).toMatchObject({ verdict: "consistent" })
  })

  it.each<readonly [Model, object, unknown]>([
    ["register", { f: "write", value: 3 }, "OK"],
    ["cas-register", { f: "cas", from: null, to: 1 }, null],
    ["counter", { f: "count", key: "k" }, "0"],
    ["set", { f: "contains", key: "k", value: 1 }, 0],
    ["set", { f: "members", key: "k" }, [1, 1]],
    ["lock", { f: "acquire", key: "k", holder: "a" }, null],
    ["fenced-lock", { f: "acquire", key: "k", holder: "a" }, true]
  ])("that a %s never gives is refused: %j", (model, input, value) => {
    const text = json([{ process: 0, type: "invoke", ...input }, { process: 0, type: "ok", value }])
    expect(checkFile(text, { format: "synod", model })).toMatchObject({ _tag: "ImportError", line: 2 })
  })
})
