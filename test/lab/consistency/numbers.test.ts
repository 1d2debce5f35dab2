import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { checkFile } from "synod/lab/consistency/CheckFile"
import { type Format, ImportError, parse, toSynod } from "synod/lab/consistency/Import"
import { scaled } from "../../scale.js"

const json = (...events: ReadonlyArray<string>) => events.map((event) => `{${event}}`).join("\n")

/** One client writes a number and another one reads it, in the notation of each format. */
const histories: { readonly [format in Format]?: (written: string, read: string) => string } = {
  "jepsen-edn": (written, read) => `
    {:process 0 :type :invoke :f :write :value ${written}} {:process 0 :type :ok :f :write :value ${written}}
    {:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value ${read}}`,
  "porcupine-etcd": (written, read) =>
    [`0 :invoke :write ${written}`, `0 :ok :write ${written}`, "1 :invoke :read nil", `1 :ok :read ${read}`]
      .map((line) => `INFO  jepsen.util - ${line}`).join("\n"),
  isovista: (written, read) => `w(1,${written},1,1)\nr(1,${read},2,2)`,
  synod: (written, read) =>
    json(
      `"type":"invoke","process":0,"f":"write","value":${written}`,
      "\"type\":\"ok\",\"process\":0,\"value\":null",
      "\"type\":\"invoke\",\"process\":1,\"f\":\"read\"",
      `"type":"ok","process":1,"value":${read}`
    )
}

const judge = (format: Format, written: string, read: string) => {
  const result = checkFile(histories[format]!(written, read), {
    format,
    model: "register",
    consistency: format === "isovista" ? "causal" : "linearizable"
  })
  return result instanceof ImportError ? "refused" : result.verdict
}

describe("numbers in history files are compared exactly", () => {
  for (const format of ["jepsen-edn", "porcupine-etcd", "isovista", "synod"] as const) {
    it(`${format}: integers above 2^53 that are equal as doubles are different values`, () => {
      const pairs = [
        ["1734729600000000001", "1734729600000000002"],
        ["9007199254740992", "9007199254740993"],
        ["1152921504606846976", "1152921504606847000"]
      ] as const
      for (const [a, b] of pairs) {
        expect([a, b, judge(format, a, b)]).toEqual([a, b, "inconsistent"])
        expect([a, a, judge(format, a, a)]).toEqual([a, a, "consistent"])
      }
    })
  }

  it("different notations of a number are the same value", () => {
    const spellings = {
      "jepsen-edn": [["5", "5.0"], ["5", "5N"], ["5M", "5"], ["1e20", "100000000000000000000N"], ["-5", "-5.00"]],
      synod: [["5", "5.0"], ["5", "50e-1"], ["1e20", "100000000000000000000"], ["0.1", "0.10"]]
    } as const
    for (const format of ["jepsen-edn", "synod"] as const) {
      for (const [a, b] of spellings[format]) expect([a, b, judge(format, a, b)]).toEqual([a, b, "consistent"])
    }
  })

  it("numbers that a double would round are an error, and so are ratios", () => {
    const digits = "0.12345678901234567890"
    expect(judge("synod", digits, digits)).toBe("refused")
    expect(judge("jepsen-edn", digits, digits)).toBe("refused")
    expect(judge("jepsen-edn", "1/3", "1/3")).toBe("refused")
    expect(judge("synod", "1e99999", "1e99999")).toBe("refused")
  })

  it("two numbers are equal only if they are equal as bigints", async () => {
    const integer = FastCheck.bigInt({ min: -(2n ** 70n), max: 2n ** 70n })
    await FastCheck.assert(
      FastCheck.property(integer, FastCheck.constantFrom(0n, 0n, 1n, -1n, 2n), (written, more) => {
        const read = written + more
        expect(judge("synod", String(written), String(read))).toBe(more === 0n ? "consistent" : "inconsistent")
      }),
      { numRuns: scaled(500), seed: 24 }
    )
  })

  it("process numbers that are equal as doubles are different clients", () => {
    const open = (process: string) => `"type":"invoke","process":${process},"f":"write","value":1`
    const history = json(open("9007199254740992"), open("9007199254740993"))
    expect(checkFile(history, { format: "synod", model: "register" })).toMatchObject({ operations: 2 })
    const edn = history.replaceAll(
      /"(\w+)":"?(\w+)"?,?/g,
      (_, key: string, value: string) => `:${key} ${/^\d/.test(value) ? value : `:${value}`} `
    )
    expect(checkFile(edn, { format: "jepsen-edn", model: "register" })).toMatchObject({ operations: 2 })
  })

  it("a time may have any number of digits, because it is only for display", () => {
    const history = json("\"type\":\"invoke\",\"process\":1,\"f\":\"read\",\"time\":1734729600000000001.123456789")
    expect(parse(history, "synod")).toMatchObject({ history: { events: [{ time: 1734729600000000000 }] } })
  })

  it("large integers are equal after export and import, also in the entries of a log", () => {
    const value = 1734729600000000001n
    const history = json(
      `"type":"invoke","process":1,"f":"append","key":"l","value":${value}`,
      "\"type\":\"ok\",\"process\":1,\"value\":0",
      "\"type\":\"invoke\",\"process\":1,\"f\":\"entries\",\"key\":\"l\"",
      `"type":"ok","process":1,"value":"[ ${value} ]"`
    )
    const imported = parse(history, "synod")
    if (imported instanceof ImportError) throw imported
    expect(imported.history.operations[0]).toMatchObject({ input: { value } })
    expect(parse(toSynod(imported.history), "synod")).toHaveProperty("history", imported.history)
    expect(checkFile(history, { format: "synod", model: "log" })).toMatchObject({ verdict: "consistent" })
  })

  it("objects that count refuse numbers that they would round", () => {
    const add = (by: number) => `"type":"invoke","process":${by},"f":"increment","key":"c","by":${by}`
    expect(checkFile(json(add(2 ** 52), add(2 ** 52 + 1)), { format: "synod", model: "counter" }))
      .toMatchObject({ _tag: "ImportError", line: 2 })
    const token = json(
      "\"type\":\"invoke\",\"process\":1,\"f\":\"acquire\",\"key\":\"l\",\"holder\":\"a\"",
      "\"type\":\"ok\",\"process\":1,\"value\":9007199254740993"
    )
    expect(checkFile(token, { format: "synod", model: "fenced-lock" })).toMatchObject({ _tag: "ImportError", line: 2 })
  })
})
