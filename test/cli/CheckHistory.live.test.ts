import { afterAll, assert, describe, it } from "@effect/vitest"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { buildFirst, built, call, refusal, run, synod } from "./support.js"

buildFirst()

const folder = mkdtempSync(join(tmpdir(), "synod-cli-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
const file = (name: string, lines: ReadonlyArray<string>): string => {
  const path = join(folder, name)
  writeFileSync(path, `${lines.join("\n")}\n`)
  return path
}

const judge = async (path: string, ...args: ReadonlyArray<string>) => {
  const ended = await call(["check-history", path, ...args, "--json"])
  const { cpuMillis: _cpu, elapsedMillis: _elapsed, file: _file, ...report } = JSON.parse(ended.stdout)
  return { status: ended.status, ...report }
}

const isovista = ["--format", "isovista", "--model", "kv"]

describe("synod check-history --consistency", () => {
  const fractured = ["w(1,1,1,1)", "w(2,1,1,1)", "r(1,1,2,2)", "r(2,0,2,2)"]

  it("checks whole transactions if the format has them, and single operations on request", async () => {
    const path = file("fractured.txt", fractured)
    assert.deepStrictEqual(await judge(path, ...isovista, "--consistency", "causal"), {
      status: 1,
      key: "1",
      keys: ["1"],
      lines: [2, 3],
      verdict: "inconsistent",
      operations: 2,
      over: "transactions",
      violation: {
        pattern: "WriteCOInitRead",
        operations: [1, 2],
        path: [{ because: "reads-from", from: 1, to: 2, key: "1" }]
      }
    })
    const split = await judge(path, ...isovista, "--consistency", "writes-follow-reads", "--over", "operations")
    assert.deepStrictEqual(split, { status: 0, verdict: "consistent", operations: 4 })
  })

  it("explains the reason for a verdict", async () => {
    const path = file("fractured.txt", fractured)
    const { status, stdout } = await call(["check-history", path, ...isovista, "--consistency", "causal"])
    assert.strictEqual(status, 1)
    assert.match(stdout, /fractured\.txt: inconsistent \(WriteCOInitRead: 1, 2\), 2 transactions, /)
  })

  it("refuses an unsupported level, an unknown level, and an invalid line", async () => {
    const path = file("fractured.txt", fractured)
    assert.strictEqual(
      refusal(await call(["check-history", path, ...isovista])),
      `synod: ${path}: line 1: expected a format with real time, which linearizable needs, found isovista`
    )
    assert.include(
      refusal(await call(["check-history", path, ...isovista, "--consistency", "strong"])),
      "--consistency"
    )
    const broken = file("broken.txt", [...fractured, "r(1,1,2)"])
    assert.include(
      refusal(await call(["check-history", broken, ...isovista, "--consistency", "pram"])),
      `${broken}: line 5: expected r(KEY,VALUE,SESSION,TXN)`
    )
  })

  it("checks a queue, and names the smallest part of the history that is not linearizable", async () => {
    const event = (fields: object) => JSON.stringify(fields)
    const queue = [
      ...[1, 2, 3].flatMap((value) => [
        event({ type: "invoke", process: 1, f: "enqueue", key: "q", value }),
        event({ type: "ok", process: 1, value: null })
      ]),
      event({ type: "invoke", process: 2, f: "dequeue", key: "q" }),
      event({ type: "ok", process: 2, value: 2 }),
      event({ type: "invoke", process: 2, f: "dequeue", key: "q" }),
      event({ type: "ok", process: 2, value: 1 })
    ]
    const path = file("queue.jsonl", queue)
    const { stdout } = await call(["check-history", path, "--format", "synod", "--model", "queue", "--core"])
    assert.include(stdout, "inconsistent (operations 0, 3, whether or not 1), 5 operations")
    assert.deepStrictEqual(await judge(path, "--format", "synod", "--model", "queue", "--core"), {
      status: 1,
      key: "q",
      keys: ["q"],
      lines: [1, 2, 7, 8],
      blocked: 3,
      verdict: "inconsistent",
      operations: 5,
      longestPrefix: 7,
      core: { operations: [0, 3], optional: [1], isMinimal: true }
    })
  })
})

describe("the exit status of synod check-history", () => {
  const edn = ["--format", "jepsen-edn", "--model", "cas-register"]
  const read = (value: number) =>
    file(`read${value}.edn`, [
      "{:process 0, :type :invoke, :f :read, :value nil}",
      `{:process 0, :type :ok, :f :read, :value ${value}}`
    ])

  it("0 and 1: a register that starts at 0, and the option that says so", async () => {
    assert.deepInclude(await judge(read(0), ...edn, "--initial", "0"), { status: 0, verdict: "consistent" })
    const report = await judge(read(0), ...edn)
    assert.deepInclude(report, { status: 1, verdict: "inconsistent" })
    assert.include(report.note, "--initial 0")
    assert.deepInclude(await judge(read(-5), ...edn, "--initial", "-5"), { status: 0, verdict: "consistent" })
  })

  it("3: a verdict that is unknown because of the budget, with the number of steps", async () => {
    const event = (fields: object) => JSON.stringify(fields)
    const clients = [...Array(40).keys()]
    const hard = file("hard.jsonl", [
      ...clients.map((process) => event({ type: "invoke", process, f: "append", key: "k", value: `${process},` })),
      ...clients.map((process) => event({ type: "ok", process, value: null })),
      event({ type: "invoke", process: 0, f: "get", key: "k" }),
      event({ type: "ok", process: 0, value: "impossible" })
    ])
    const report = await judge(hard, "--format", "synod", "--model", "kv", "--budget", "300")
    assert.deepInclude(report, { status: 3, verdict: "unknown", reason: "interrupted", operations: 41 })
    assert.match(report.note, /^the budget of 300 ms was spent after \d+ steps, with one object undecided/)
  })

  it("3: a history that proves nothing", async () => {
    const empty = file("empty.edn", ["; nothing came of it"])
    assert.deepInclude(await judge(empty, ...edn), { status: 3, verdict: "unknown", reason: "empty" })
    const failed = file("failed.edn", [
      "{:process 0, :type :invoke, :f :write, :value 1}",
      "{:process 0, :type :fail, :f :write, :value 1}"
    ])
    const report = await judge(failed, ...edn)
    assert.strictEqual(report.status, 3)
    assert.include(report.note, "no operation completed")
    assert.strictEqual((await synod(["check-history", failed, ...edn])).status, 3)
  })

  it("reads standard input for a - at any position", async () => {
    const command = `printf '%s' "$2" | "$0" "$1" check-history`
    const entry = "{:process 0, :type :invoke, :f :write, :value 1} {:process 0, :type :ok, :f :write, :value 1}"
    for (const given of ["- --format jepsen-edn --model register", "--format jepsen-edn - --model register"]) {
      const ended = await run("sh", ["-c", `${command} ${given}`, process.execPath, built, entry])
      assert.deepStrictEqual([ended.status, ended.stderr], [0, ""])
      assert.match(ended.stdout, /^-: consistent, 1 operations/)
    }
  })

  it("names the entry with a time before that of the previous one", async () => {
    const path = file("apart.jsonl", [
      `{"type":"invoke","process":1,"f":"write","value":1,"time":5}`,
      `{"type":"ok","process":1,"value":null,"time":6}`,
      `{"type":"invoke","process":2,"f":"read","time":1}`,
      `{"type":"ok","process":2,"value":null,"time":2}`
    ])
    const { note, verdict } = await judge(path, "--format", "synod", "--model", "register")
    assert.strictEqual(verdict, "unknown")
    assert.match(note, /^line 3 has an earlier time than the entry before it; .* sort them by time/)
  })

  it("2: a level that the model does not support", async () => {
    assert.include(
      refusal(await call(["check-history", read(0), ...edn, "--consistency", "serializable"])),
      "transactions"
    )
  })
})
