import { assert, describe, it } from "@effect/vitest"
import { call, refusal } from "./support.js"

describe("synod verify", () => {
  it("shows every cell, and ends with status 0 if each is as documented", async () => {
    const { status, stdout } = await call(["verify", "flood-set", "--json"])
    assert.strictEqual(status, 0)
    const { asDocumented, protocol, results } = JSON.parse(stdout)
    assert.strictEqual(protocol, "flood-set")
    assert.isTrue(asDocumented)
    assert.deepInclude(results, {
      property: "agreement",
      faults: "rounds, 1 crash (f = 1)",
      verdict: "holds",
      assumptions: ["nodes run in synchronous rounds, and each timer lasts one round"],
      expected: true
    })
    const [lost] = results.filter((one: { readonly faults: string; readonly verdict: string }) =>
      one.faults === "rounds, 2 crashes (f = 1)" && one.verdict === "violated"
    )
    assert.deepInclude(lost, { property: "agreement", traceLength: 3, expected: true })
    assert.strictEqual(lost.trace.length, 3)
  })

  it("fails on a planted bug, and prints its trace under the table", async () => {
    const { status, stderr, stdout } = await call(["verify", "increment-lock", "--mutant", "lock-without-looking"])
    assert.strictEqual(status, 1)
    assert.match(stdout, /\n\[1\] none \(2 threads\): \d+ states\n/)
    assert.match(stdout, /\nexclusion {7}violated in 2 ! {2}violated in 2 !\n/)
    assert.match(
      stdout,
      /\nexclusion, none \(2 threads\): violated\n1\. Lock\(thread\.t1\)\n2\. Lock\(thread\.t2\)\nnot every cell/
    )
    assert.strictEqual(
      stderr,
      "synod: exclusion, none (2 threads): violated; exclusion, none (3 threads): violated\n"
    )
  })

  it("refuses invalid options in one line", async () => {
    const refused = async (...args: ReadonlyArray<string>) => refusal(await call(["verify", ...args]))
    assert.match(
      await refused("pxos"),
      /^synod: no protocol "pxos"; the protocols: paxos, .*; or all; or a file, such as .\/queue.ts$/
    )
    assert.strictEqual(
      await refused("paxos", "--mutant", "none"),
      "synod: --mutant: paxos has no mutant \"none\"; its mutants: propose-own, accept-below-promise"
    )
  })
})
