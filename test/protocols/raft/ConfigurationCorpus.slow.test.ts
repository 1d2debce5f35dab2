/** Changes of configuration agree with the test cases of etcd-io/raft. */
import { describe, expect, it } from "@effect/vitest"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { NodeId } from "../../../src/core/NodeId.js"
import * as Id from "../../../src/core/NodeId.js"
import * as Configuration from "../../../src/protocols/raft/Configuration.js"
import type { Change } from "../../../src/protocols/replication/Types.js"
import type { Case } from "../../core/datadriven.js"
import { parse } from "../../core/datadriven.js"
import { corpus } from "../../corpora.js"

const folder = corpus("etcd-raft", "confchange")

const texts: { readonly [Tag in Configuration.ConfigurationError["_tag"]]: string } = {
  NoVoters: "removed all voters",
  SeveralVoters: "more than one voter changed without entering joint config",
  SimpleInJoint: "can't apply simple config change in joint config",
  AlreadyJoint: "config is already joint",
  NotJoint: "can't leave a non-joint config",
  JointFromNothing: "can't make a zero-voter config joint"
}

const tags = { v: "AddVoter", l: "AddLearner", r: "Remove" } as const

const changesOf = (input: ReadonlyArray<string>): ReadonlyArray<Change> =>
  input.join(" ").split(" ").filter((token) => /^[vlr]/.test(token) && token.slice(1) !== "0")
    .map((token) => ({ _tag: tags[token[0] as "v" | "l" | "r"], id: Id.make(token.slice(1)) }))

const list = (ids: ReadonlyArray<NodeId>) => `(${[...ids].sort((a, b) => Number(a) - Number(b)).join(" ")})`

const step = (configuration: Configuration.Configuration, test: Case): Configuration.Result => {
  switch (test.command) {
    case "simple":
      return Configuration.simple(configuration, changesOf(test.input))
    case "enter-joint":
      return Configuration.enterJoint(configuration, changesOf(test.input), test.args["autoleave"] === "true")
    case "leave-joint":
      return Configuration.leaveJoint(configuration)
    default:
      throw new Error(`line ${test.line}: unknown command ${test.command}`)
  }
}

/**
 * Plays a file and returns the text of each case; `next` is what etcd's progress shows: the case number at which a node
 * came.
 */
const play = (cases: ReadonlyArray<Case>): ReadonlyArray<string> => {
  let configuration = Configuration.make([])
  let next = new Map<string, number>()
  return cases.map((test, i) => {
    const result = step(configuration, test)
    if (result._tag === "Refused") return texts[result.error._tag]
    configuration = result.configuration
    for (const { _tag, id } of test.command === "leave-joint" ? [] : changesOf(test.input)) {
      if (_tag === "Remove" && !configuration.outgoing.includes(id)) next.delete(id)
      else if (_tag !== "Remove" && !next.has(id)) next.set(id, Math.max(i, 1))
    }
    const members = [...Configuration.members(configuration)].sort((a, b) => Number(a) - Number(b))
    next = new Map([...next].filter(([id]) => members.some((member) => member === id)))
    const { autoLeave, learners, learnersNext, outgoing, voters } = configuration
    const head = `voters=${list(voters)}${outgoing.length > 0 ? `&&${list(outgoing)}` : ""}`
      + (learners.length > 0 ? ` learners=${list(learners)}` : "")
      + (learnersNext.length > 0 ? ` learners_next=${list(learnersNext)}` : "") + (autoLeave ? " autoleave" : "")
    return [
      head,
      ...members.map((id) => `${id}: StateProbe match=0 next=${next.get(id)}${learners.includes(id) ? " learner" : ""}`)
    ].join("\n")
  })
}

describe("Configuration: etcd-io/raft confchange", () => {
  if (folder === undefined) return it.skip("the corpus (needs SYNOD_CORPORA)", () => {})
  for (const file of readdirSync(folder).filter((name) => name.endsWith(".txt"))) {
    it(`${file} in full text`, () => {
      const cases = parse(readFileSync(join(folder, file), "utf8"))
      expect(cases.length).toBeGreaterThan(0)
      expect(play(cases)).toEqual(cases.map((test) => test.expected))
    })
  }
})
