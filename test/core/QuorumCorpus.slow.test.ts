/** Quorums agree with the test cases of etcd-io/raft. */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import * as NodeId from "synod/core/NodeId"
import * as Quorum from "synod/core/Quorum"
import { corpus } from "../corpora.js"
import { type Case, parse } from "./datadriven.js"

const files = ["majority_commit.txt", "majority_vote.txt"]

const list = (text: string | undefined): ReadonlyArray<string> =>
  text === undefined || text.trim() === "" ? [] : text.split(",").map((word) => word.trim())

/**
 * Returns the quorum of a case, and its values in the order of the distinct ids, first those of cfg, then those of
 * cfgj.
 */
const read = ({ args }: Case) => {
  const incoming = list(args["cfg"])
  const outgoing = args["cfgj"] === "zero" ? [] : list(args["cfgj"])
  const majority = (ids: ReadonlyArray<string>) => Quorum.majority(ids.map(NodeId.make))
  const quorum = args["cfgj"] === undefined
    ? majority(incoming)
    : Quorum.joint(majority(incoming), majority(outgoing))
  const values = list(args["idx"] ?? args["votes"])
  const of = new Map([...new Set([...incoming, ...outgoing])].map((id, i) => [id, values[i] ?? "_"]))
  return { quorum, of: (id: NodeId.NodeId) => of.get(id) ?? "_" }
}

const answer = (given: Case): string => {
  const { of, quorum } = read(given)
  if (given.command === "vote") {
    return `Vote${Quorum.vote(quorum, (id) => of(id) === "_" ? undefined : of(id) === "y")}`
  }
  const index = Quorum.committed(quorum, (id) => of(id) === "_" ? 0 : Number(of(id)))
  return index === Infinity ? "∞" : String(index)
}

describe.skipIf(corpus() === undefined)("etcd-io/raft quorum cases (needs SYNOD_CORPORA)", () => {
  it.each(files)("%s", (file) => {
    const cases = parse(readFileSync(corpus("etcd-raft", "quorum", file)!, "utf8"))
    assert.isAbove(cases.length, 15)
    for (const given of cases) {
      // the committed index is on the last line, after a drawing
      const expected = given.expected.trimEnd().split("\n").at(-1)!.replace("<empty majority quorum>", "")
      assert.strictEqual(answer(given), expected, `${file}:${given.line}`)
    }
  })
})
