/** The judges of histories agree with published collections of labelled histories. */
import { describe, expect, it } from "@effect/vitest"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { checkFile, type Model } from "synod/lab/consistency/CheckFile"
import { log, type LogInput } from "synod/lab/consistency/Collections"
import * as Consistency from "synod/lab/consistency/Consistency"
import { type Event, fromEvents, type History, MalformedHistory } from "synod/lab/consistency/History"
import { type Format, ImportError, type Input, parse, toSynod } from "synod/lab/consistency/Import"
import { check, checkWith } from "synod/lab/consistency/Linearizability"
import {
  casRegister,
  keyValue,
  type KeyValueInput,
  type RegisterInput,
  type Value
} from "synod/lab/consistency/Specification"
import { fromHistory, type Transactions, Unsupported } from "synod/lab/consistency/Transactions"
import { corpus } from "../../corpora.js"

interface Expected {
  readonly [file: string]: { readonly model: string; readonly linearizable: boolean }
}

const present = (name: string) => corpus(name) !== undefined
const read = (name: string, file: string) => readFileSync(corpus(name, file)!, "utf8")
const expectations = (name: string): Expected => present(name) ? JSON.parse(read(name, "expected.json")) : {}
const existing = (name: string) =>
  Object.entries(expectations(name)).filter(([file]) => existsSync(join(corpus(name)!, file)))

const formatOf = (name: string, file: string): { format: Format; model: Model } =>
  name === "knossos"
    ? { format: "jepsen-edn", model: "cas-register" }
    : file.startsWith("kv/")
    ? { format: "porcupine-kv", model: "kv" }
    : { format: "porcupine-etcd", model: "cas-register" }

const etcdHistories = (): ReadonlyArray<readonly [History<RegisterInput, Value>, boolean]> =>
  existing("porcupine").filter(([file]) => file.startsWith("jepsen/")).map(([file, { linearizable }]) => {
    const imported = parse(read("porcupine", file), "porcupine-etcd")
    if (imported instanceof ImportError) throw imported
    // this importer produces only register inputs
    return [imported.history as History<Input, Value> as History<RegisterInput, Value>, linearizable]
  })

for (const [name, count] of [["porcupine", 55], ["knossos", 40]] as const) {
  describe.skipIf(!present(name))(`corpus ${name} (needs SYNOD_CORPORA)`, () => {
    it("has all its files", () => {
      expect(existing(name).length).toBe(count)
    })
    for (const [file, { linearizable }] of existing(name)) {
      it(`${file} is ${linearizable ? "linearizable" : "not linearizable"}`, () => {
        const result = checkFile(read(name, file), formatOf(name, file))
        if (result instanceof ImportError) throw result
        expect(result.verdict).toBe(linearizable ? "consistent" : "inconsistent")
      })
      it(`${file} is equal after export and import`, () => {
        const imported = parse(read(name, file), formatOf(name, file).format)
        if (imported instanceof ImportError) throw imported
        const again = parse(toSynod(imported.history), "synod")
        if (again instanceof ImportError) throw again
        expect(again.history).toEqual(imported.history)
      })
    }
  })
}

describe.skipIf(!present("porcupine"))(
  "the commit rule on the etcd logs (needs SYNOD_CORPORA)",
  () => {
    it("wrong verdicts appear if operations are committed because they are pure in the current state only", () => {
      const wrong = etcdHistories().filter(([history, linearizable]) =>
        (checkWith("pure-in-this-state", casRegister(), history, {}).verdict === "consistent") !== linearizable
      )
      expect(wrong.length).toBeGreaterThan(0)
    })

    it("the search without commits gives the same verdict and longest prefix on every log", () => {
      for (const [history] of etcdHistories()) {
        const a = check(casRegister(), history)
        const b = checkWith("never", casRegister(), history, {})
        expect(a.verdict).toBe(b.verdict)
        if (a.verdict === "inconsistent" && b.verdict === "inconsistent") expect(a.longestPrefix).toBe(b.longestPrefix)
      }
    })
  }
)

const untimed = Consistency.levels.filter((level) => level !== "linearizable" && level !== "eventual")
const all = (verdict: string) => Object.fromEntries(untimed.map((level) => [level, verdict]))

const judge = (file: string, over: "operations" | "transactions") =>
  Object.fromEntries(untimed.map((consistency) => {
    const result = checkFile(read("isovista", file), { format: "isovista", model: "kv", consistency, over })
    if (result instanceof ImportError) throw result
    expect(result.over).toBe(over)
    return [consistency, result.verdict]
  }))

describe.skipIf(!present("isovista"))(
  "corpus isovista (needs SYNOD_CORPORA)",
  () => {
    for (const over of ["transactions", "operations"] as const) {
      it(`yugabyte_tcc.txt over ${over} violates causality as labelled: a session misses its own write`, () => {
        expect(judge("yugabyte_tcc.txt", over)).toEqual({
          ...all("inconsistent"),
          "monotonic-reads": "consistent",
          "monotonic-writes": "consistent",
          "writes-follow-reads": "consistent"
        })
      })

      it(`sample_history.txt over ${over} (20,000 operations, no label) is consistent at every level`, () => {
        const imported = parse(read("isovista", "sample_history.txt"), "isovista")
        if (imported instanceof ImportError) throw imported
        const transactions = over === "transactions"
          ? imported.transactions!
          // this importer produces only gets and puts
          : fromHistory(keyValue(), imported.history as History<Input, Value> as History<KeyValueInput, Value>)
        if (transactions instanceof Unsupported) throw transactions
        const verdicts = [...Consistency.checkAll(transactions)].map(([level, { verdict }]) => [level, verdict])
        expect(Object.fromEntries(verdicts)).toEqual(all("consistent"))
      })
    }

    it("the violation names transactions 6 and 7, which write key 15, and 8, which reads what 6 wrote", () => {
      const text = read("isovista", "yugabyte_tcc.txt")
      for (const line of ["w(15,2,1,6)", "w(15,3,1,7)", "r(15,2,1,8)"]) expect(text).toContain(line)
      const result = checkFile(text, { format: "isovista", model: "kv", consistency: "causal" })
      expect(result).toMatchObject({ violation: { pattern: "WriteCORead", operations: [6, 7, 8] } })
    })

    it("yugabyte_tcc.txt is equal after export and import of its operations", () => {
      const imported = parse(read("isovista", "yugabyte_tcc.txt"), "isovista")
      if (imported instanceof ImportError) throw imported
      const again = parse(toSynod(imported.history), "synod")
      if (again instanceof ImportError) throw again
      expect(again.history).toEqual(imported.history)
    })
  }
)

/**
 * Reads the transactions of a dbcop history: little-endian bincode, in the layout that the corpus describes. Failed
 * events and transactions are skipped.
 */
const dbcop = (bytes: Buffer): Transactions => {
  let at = 0
  const integer = () => Number(bytes.readBigInt64LE((at += 8) - 8))
  const byte = () => bytes.readUInt8(at++)
  const list = <A>(read: () => A): ReadonlyArray<A> => Array.from({ length: integer() }, read)
  at += 5 * 8
  for (let i = 0; i < 3; i++) list(byte)
  const sessions = list(() =>
    list(() => {
      const accesses = list(() => {
        const kind = byte() === 1 ? "write" as const : "read" as const
        const [key, value] = [integer(), integer()]
        return { kind, key: String(key), value, isDone: byte() === 1 }
      })
      return { accesses: accesses.filter(({ isDone }) => isDone), isDone: byte() === 1 }
    })
  )
  expect(at).toBe(bytes.length)
  const transactions = sessions.flatMap((members, session) =>
    members.filter(({ isDone }) => isDone).map(({ accesses }) => ({ session, outcome: "committed" as const, accesses }))
  ).map((each, id) => ({ ...each, id }))
  return { initial: 0, transactions }
}

const snapshot = corpus("polysi-dbcop", "20_10_15_10000_0.5_uniform-0.bincode")

describe.skipIf(snapshot === undefined)("corpus polysi-dbcop (needs SYNOD_CORPORA)", () => {
  it("a history under snapshot isolation satisfies causal convergence and the levels that follow from it", () => {
    const transactions = dbcop(readFileSync(snapshot!))
    expect(transactions.transactions.length).toBe(200)
    for (const level of untimed.filter((level) => Consistency.implies("causal-convergence", level))) {
      expect(Consistency.checkTransactions(level, transactions).verdict, level).toBe("consistent")
    }
  })
})

interface ElleCase {
  readonly name: string
  readonly history: ReadonlyArray<
    { readonly process: number; readonly type: "invoke" | "ok"; readonly value: ReadonlyArray<ReadonlyArray<unknown>> }
  >
}

describe.skipIf(!present("elle"))(
  "corpus elle (needs SYNOD_CORPORA)",
  () => {
    it("strong-SI, with single operations on one log, is sequentially consistent but not linearizable", () => {
      const cases: ReadonlyArray<ElleCase> = JSON.parse(read("elle", "list-append-cases.json"))
      const { history } = cases.find(({ name }) => name === "strong-SI")!
      const events = fromEvents(history.map(({ process, type, value }): Event<LogInput, Value> => {
        const [f, key, argument] = value[0]!
        if (value.length !== 1) throw new Error("not a single operation")
        if (type === "ok") return { type, process, output: f === "r" ? JSON.stringify(argument) : null }
        return f === "r"
          ? { type, process, input: { _tag: "Entries", key: String(key) } }
          : { type, process, input: { _tag: "Append", key: String(key), value: Number(argument) } }
      }))
      if (events instanceof MalformedHistory) throw events
      expect(Consistency.check("linearizable", log(), events).verdict).toBe("inconsistent")
      expect(Consistency.check("sequential", log(), events).verdict).toBe("consistent")
    })
  }
)
