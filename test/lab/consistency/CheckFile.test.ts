/** The findings that a verdict on a file has in addition to the verdict itself. */
import { describe, expect, it } from "@effect/vitest"
import { checkFile, type Consistency } from "synod/lab/consistency/CheckFile"

describe("times in a history", () => {
  const write = [
    `{"type":"invoke","process":1,"f":"write","value":1,"time":5}`,
    `{"type":"ok","process":1,"value":null,"time":6}`
  ]
  const read = [
    `{"type":"invoke","process":2,"f":"read","time":1}`,
    `{"type":"ok","process":2,"value":null,"time":2}`
  ]
  const check = (entries: ReadonlyArray<string>, consistency: Consistency = "linearizable") =>
    checkFile(entries.join("\n"), { format: "synod", model: "register", consistency })

  it("reports the first time that goes back, if the order of the entries is real time", () => {
    expect(check([...write, ...read])).toMatchObject({ verdict: "unknown", reason: "order", earlier: 3 })
    expect(check([read[0]!, write[0]!, write[1]!, read[1]!])).toMatchObject({ verdict: "consistent", earlier: 4 })
    expect(check([...read, ...write])).toMatchObject({ verdict: "consistent" })
    expect(check([...read, ...write])).not.toHaveProperty("earlier")
    expect(check([...write, ...read], "sequential")).not.toHaveProperty("earlier")
  })
})
