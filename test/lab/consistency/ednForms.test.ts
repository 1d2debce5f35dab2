/** Each form of EDN, as a key, a holder or a value, is kept apart from all others, or refused with its line. */
import { describe, expect, it } from "@effect/vitest"
import { checkFile, type Model } from "synod/lab/consistency/CheckFile"
import { ImportError, parse } from "synod/lab/consistency/Import"

type Call = readonly [f: string, value: string, result?: string]

/** Each call takes two lines. */
const textOf = (calls: ReadonlyArray<Call>) =>
  calls.flatMap(([f, value, result = value]) => [
    `{:process 0, :type :invoke, :f :${f}, :value ${value}}`,
    `{:process 0, :type :ok, :f :${f}, :value ${result}}`
  ]).join("\n")

/** Returns the verdict, or the line of a refusal. */
const judge = (model: Model, calls: ReadonlyArray<Call>, format: "jepsen-edn" | "porcupine-kv" = "jepsen-edn") => {
  const result = checkFile(textOf(calls), { format, model })
  return result instanceof ImportError ? result.line : result.verdict
}

const uuid = "f81d4fae-7dec-11d0-a765-00a0c91e6bf6"
const identifiers = [
  "x",
  "a/x",
  "x'",
  "-",
  "null",
  "é",
  ":x",
  ":a/x",
  ":5",
  "\\x",
  "\\5",
  "\\newline",
  `#uuid "${uuid}"`
]
const strings = ["x", "'x", ":x", "\\x", "'\\x", "\"x\"", "0", "5", "'5", "nil", "null", "true", "", uuid]
  .map((text) => JSON.stringify(text))
const keys = [...identifiers, ...strings, "0", "5", "5.5", "nil", "true"]
const others = [
  "[1 2 3]",
  "(1)",
  "[]",
  "#{1}",
  "{:a 1}",
  "1/3",
  "0x7f",
  ".5",
  "##NaN",
  "#inst \"2020\"",
  "#uuid \"x\"",
  "#a 5"
]

/** For each model: an update of the object `key` with the number `n`, and a read that finds only this update. */
const workloads: ReadonlyArray<readonly [Model, (key: string, n: string) => readonly [update: Call, read: Call]]> = [
  ["register", (key, n) => [["write", `[${key} ${n}]`], ["read", `[${key} nil]`, `[${key} ${n}]`]]],
  ["register", (key, n) => [["write", `${n} :key ${key}`], ["read", `nil :key ${key}`, `${n} :key ${key}`]]],
  ["cas-register", (key, n) => [["cas", `[${key} [nil ${n}]]`], ["read", `[${key} nil]`, `[${key} ${n}]`]]],
  ["kv", (key, n) => [["put", `[${key} ${n}]`], ["get", `[${key} nil]`, `[${key} ${n}]`]]],
  ["kv", (key, n) => [["txn", `[[:w ${key} ${n}]]`], ["txn", `[[:r ${key} nil]]`, `[[:r ${key} ${n}]]`]]],
  ["list-append", (key, n) => [["txn", `[[:append ${key} ${n}]]`], ["txn", `[[:r ${key}]]`, `[[:r ${key} [${n}]]]`]]],
  ["counter", (key, n) => [["add", `[${key} ${n}]`], ["read", `[${key} nil]`, `[${key} ${n}]`]]],
  ["set", (key, n) => [["add", `[${key} ${n}]`], ["read", `[${key} nil]`, `[${key} #{${n}}]`]]],
  ["log", (key, n) => [["append", `[${key} ${n}]`], ["read", `[${key} nil]`, `[${key} [${n}]]`]]],
  ["stack", (key, n) => [["push", `[${key} ${n}]`], ["pop", `[${key} nil]`, `[${key} ${n}]`]]],
  ["queue", (key, n) => [["enqueue", `[${key} ${n}]`], ["dequeue", `[${key} nil]`, `[${key} ${n}]`]]],
  ["priority-queue", (key, n) => [["insert", `[${key} ${n}]`], ["take", `[${key} nil]`, `[${key} ${n}]`]]]
]

describe.each(workloads)("the model %s (%#)", (model, workload) => {
  it("has one object for each key", () => {
    const calls = keys.map((key, i) => workload(key, `${i + 1}`))
    // in this order, two keys that shared an object would give a wrong answer
    const reads = calls.map(([, read]) => read)
    const isReversed = model.endsWith("queue")
    expect(judge(model, [...calls.map(([update]) => update), ...isReversed ? reads.toReversed() : reads]))
      .toBe("consistent")
    for (const key of ["x", "\\x"]) {
      const [[update], [, read]] = [workload(key, "1"), workload(key, "2")]
      expect(judge(model, [update, read]), key).toBe("inconsistent")
    }
  })

  it("refuses any other key with its line", () => {
    for (const key of others) expect(judge(model, [workload("1", "1")[0], workload(key, "2")[0]]), key).toBe(3)
  })

  it("refuses a value that is no string, number, boolean or nil with its line", () => {
    for (const value of [...identifiers, ...others]) {
      const [update, read] = workload("1", value)
      expect(judge(model, [update]), value).toBe(1)
      // a transaction may read a list
      if (read[0] !== "txn" || !/^[[(]/.test(value)) expect(judge(model, [read]), value).toBe(2)
    }
  })
})

describe("a key", () => {
  it.each([["\\a", "\\u0061"], ["\\space", "\\u0020"], [`#uuid "${uuid}"`, `#uuid"${uuid.toUpperCase()}"`]])(
    "is the same as %s and as %s",
    (one, other) => {
      expect(judge("register", [["write", `[${one} 1]`], ["read", `[${other} nil]`, `[${other} 1]`]])).toBe(
        "consistent"
      )
    }
  )

  it("that is the empty string is not the object of the operations without a key", () => {
    expect(judge("counter", [["add", "[\"\" 1]"], ["read", "nil", "0"]])).toBe("consistent")
  })

  it("of Porcupine's logs is a string", () => {
    for (const key of identifiers) expect(judge("kv", [["put", `"v" :key ${key}`]], "porcupine-kv"), key).toBe(1)
  })
})

describe.each(["lock", "reentrant-lock", "fenced-lock"] as const)("the holder of a %s", (model) => {
  const passes = (from: string, to: string) => judge(model, [["acquire", from, "1"], ["release", to, "nil"]])
  const holders = [...identifiers, ...strings, "{:client 0}", "{:client 5}", "{:client true}", "nil"]

  it("differs from every other one, and from the process", () => {
    const { history } = parse(textOf(holders.map((holder) => ["acquire", holder, "1"])), "jepsen-edn", model)
    expect(new Set(history.operations.map(({ input }) => input.holder)).size).toBe(holders.length)
    for (const one of identifiers) expect([passes(one, one), passes(one, "y")]).toEqual(["consistent", "inconsistent"])
  })

  it("is the same in a map, whatever names the field", () => {
    for (const name of [":client", "client", "\"holder\""]) expect(passes("x", `{${name} x}`), name).toBe("consistent")
  })

  it("is refused with its line if it cannot be compared", () => {
    for (const form of others) expect(passes("x", `{:client ${form}}`), form).toBe(3)
  })
})

it.each<readonly [string, Model, Call, number]>([
  ["a write of a longer vector", "register", ["write", "[1 2 3]"], 1],
  ["a read of a shorter vector", "register", ["read", "[x]", "[nil nil]"], 1],
  ["a pair that contradicts :key", "register", ["write", "[1 2] :key x"], 1],
  ["a step without a value", "kv", ["txn", "[[:w x]]"], 1],
  ["a step without a key", "kv", ["txn", "[[:r]]"], 1],
  ["a set as the entries of a log", "log", ["read", "nil", "#{}"], 2],
  ["a number that is appended to a string", "kv", ["append", "[x 1]"], 1]
])("%s is refused with its line", (_, model, call, line) => expect(judge(model, [call])).toBe(line))
