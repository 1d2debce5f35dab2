/** Histories in the formats of Jepsen. */
import { describe, expect, it } from "@effect/vitest"
import { checkFile, type CheckFileOptions, parseValue } from "synod/lab/consistency/CheckFile"
import { ImportError, parse } from "synod/lab/consistency/Import"

const judge = (text: string, options: Partial<CheckFileOptions> = {}) =>
  checkFile(text, { format: "jepsen-edn", model: "cas-register", ...options })

const verdict = (text: string, options: Partial<CheckFileOptions> = {}) => {
  const result = judge(text, options)
  return result instanceof ImportError ? result.message : result.verdict
}

/** A register that starts at 0: the first client reads it, and the second one swaps it. */
const startsAt0 = `
  {:process 0, :type :invoke, :f :read, :value nil}
  {:process 0, :type :ok, :f :read, :value 0}
  {:process 1, :type :invoke, :f :cas, :value [0 1]}
  {:process 1, :type :ok, :f :cas, :value [0 1]}`

describe("initial value of a register", () => {
  it("can be set by the user", () => {
    expect(verdict(startsAt0, { initial: 0 })).toBe("consistent")
    expect(verdict(startsAt0, { initial: 1 })).toBe("inconsistent")
  })

  it("if it is not set, the verdict names the read of a value that was never written", () => {
    expect(judge(startsAt0)).toMatchObject({ verdict: "inconsistent", unwritten: { operation: 0, value: 0 } })
    expect(judge(startsAt0, { initial: 1 })).not.toHaveProperty("unwritten")
  })

  it("parseValue accepts values as typed on a command line", () => {
    const typed = ["0", "-1.5", "nil", "null", "true", "\"0\"", "a b", "9007199254740993", "0.12345678901234567890"]
    expect(typed.map(parseValue)).toEqual([0, -1.5, null, null, true, "0", "a b", 9007199254740993n, undefined])
  })
})

describe("jepsen.independent", () => {
  const write = (key: string, value: number, process: number) => `
    {:process ${process}, :type :invoke, :f :write, :value [${key} ${value}]}
    {:process ${process}, :type :ok, :f :write, :value [${key} ${value}]}`
  const read = (key: string, value: string, process: number) => `
    {:process ${process}, :type :invoke, :f :read, :value [${key} nil]}
    {:process ${process}, :type :ok, :f :read, :value [${key} ${value}]}`

  for (const model of ["register", "cas-register", "kv"] as const) {
    it(`each key is an independent ${model}`, () => {
      expect(verdict(write("1", 5, 0) + read("2", "nil", 1) + read("1", "5", 1), { model })).toBe("consistent")
      expect(verdict(write("1", 5, 0) + read("1", "nil", 1), { model })).toBe("inconsistent")
    })
  }

  it("a cas has its pair inside the pair of key and value", () => {
    const cas = (from: number, to: number) => `
      {:process 3, :type :invoke, :f :cas, :value [:x [${from} ${to}]]} {:process 3, :type :ok, :f :cas, :value [:x [${from} ${to}]]}`
    expect(verdict(write(":x", 1, 0) + cas(1, 2) + read(":x", "2", 1))).toBe("consistent")
    expect(verdict(write(":x", 1, 0) + cas(2, 3))).toBe("inconsistent")
    expect(verdict(write(":x", 1, 0) + cas(1, 2), { model: "register" })).toMatch(/^line 4: expected read or write/)
  })

  it("the keys 5, \"5\" and :5 are different", () => {
    const keys = ["5", "\"5\"", ":5"]
    expect(
      verdict(keys.map((key, i) => write(key, i, i)).join("") + keys.map((key, i) => read(key, `${i}`, 9)).join(""))
    )
      .toBe("consistent")
  })

  it("a completion for another key is an error with its line", () => {
    expect(verdict(read("1", "nil", 0).replace(":ok, :f :read, :value [1", ":ok, :f :read, :value [2")))
      .toMatch(/^line 3: expected a :value \[KEY VALUE\] of key 1/)
  })
})

describe("history.txt, the log of operations", () => {
  const log = (...lines: ReadonlyArray<string>) => lines.map((line) => line.replaceAll(" ", "\t")).join("\n")

  it("is read like history.edn: the nemesis is skipped, and an error after the value may span several lines", () => {
    const text = log(
      ":nemesis :info :start nil",
      "0 :invoke :write 1",
      "1 :invoke :read nil",
      "0 :info :write 1 {:type",
      "  :timeout}",
      "1 :ok :read 1",
      "1 :invoke :cas [1_2]",
      "1 :fail :cas [1_2] :mismatch"
    ).replaceAll("_", " ")
    expect(judge(text)).toMatchObject({ verdict: "consistent", operations: 3 })
    expect(verdict(text.replace(":ok\t:read\t1", ":ok\t:read\t2"))).toBe("inconsistent")
  })

  it("a line that is not an operation is an error", () => {
    expect(verdict(log("0 :invoke :write 1", "0 :ok"))).toMatch(
      /^line 2: expected PROCESS :invoke\|:ok\|:fail\|:info :F VALUE/
    )
    expect(verdict(log("0 :invoke :write 1", "hello"))).toMatch(/^line 2: /)
  })
})

describe("files as Jepsen writes them and as people edit them", () => {
  const [invoke, ok] = [":process 0, :type :invoke, :f :write, :value 1", ":process 0, :type :ok, :f :write, :value 1"]

  it.each([
    ["bare maps", `{${invoke}}{${ok}}`],
    ["a vector over several lines", `[{${invoke.replaceAll(", ", ",\n")}}\n\n {${ok}}]\n`],
    ["a list", `({${invoke}} {${ok}})`],
    ["records", `#jepsen.history.Op{:index 0, :time 12, ${invoke}}\n#jepsen.history.Op{:index 1, :time 15, ${ok}}`],
    ["a tagged vector", `#jepsen.history.DenseHistory [{${invoke}} {${ok}}]`],
    ["comments and discarded forms", `; a } comment\n{${invoke}} #_{:process 9} {${ok} #_#_ :error 5}`],
    [
      "errors of every kind",
      `{${invoke}}\n{${ok}, :error [#object[Foo 0x7f "a"] \\( #{1 2 3} #"re" 1/3 <init> #'a/b ##NaN ^{:m 1} [x]]}`
    ]
  ])("%s", (_, text) => {
    expect(judge(text)).toMatchObject({ verdict: "consistent", operations: 1 })
  })

  it("deeply nested forms are an error, and do not overflow the stack", () => {
    expect(verdict("[".repeat(100_000))).toMatch(/^line 1: /)
    expect(verdict(`{:a ${"[".repeat(100_000)}`)).toMatch(/^line 1: expected at most 200 nested forms/)
    expect(verdict("#_".repeat(100_000))).toMatch(/^line 1: /)
  })

  it("JSON may be an array, and an object may span several lines", () => {
    const events = [
      { type: "invoke", process: 1, f: "write", value: "a } \" {" },
      { type: "ok", process: 1, value: null }
    ]
    for (
      const text of [
        JSON.stringify(events),
        JSON.stringify(events, null, 2),
        `${JSON.stringify(events[0])},\n${JSON.stringify(events[1])},`
      ]
    ) {
      expect(checkFile(text, { format: "synod", model: "register" })).toMatchObject({
        verdict: "consistent",
        operations: 1
      })
    }
    expect(parse(JSON.stringify(events, null, 2).slice(0, -1), "synod")).toMatchObject({ line: 1 })
  })
})

describe("a history that proves nothing", () => {
  it("without entries, the verdict is unknown", () => {
    for (const text of ["", "\n\n", "; only a comment\n", "[]"]) {
      expect(judge(text)).toMatchObject({ verdict: "unknown", reason: "empty", isVacuous: true })
    }
    expect(checkFile("", { format: "synod", model: "kv" })).toMatchObject({ verdict: "unknown" })
  })

  it("if no operation completed, the verdict says so", () => {
    const failed = "{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :fail :f :write :value 1}"
    for (const text of [failed, "{:process :nemesis :type :info :f :kill}"]) {
      expect(judge(text)).toHaveProperty("isVacuous", true)
    }
    expect(judge(failed.replace(":fail", ":ok"))).not.toHaveProperty("isVacuous")
  })
})
