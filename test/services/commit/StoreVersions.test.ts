/** Whose commands the replicated store obeys, and that version 1 stays as it was released. */
import * as NodeId from "synod/core/NodeId"
import { decodeSync, encodeSync } from "synod/network/Codec"
import type { Command } from "synod/protocols/two-phase-commit/ReplicatedStore"
import { apply, initial } from "synod/protocols/two-phase-commit/ReplicatedStore"
import * as TxId from "synod/protocols/two-phase-commit/TxId"
import { expect, it } from "vitest"
import * as Codecs from "../../../src/services/commit/internal/replicatedStore.js"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]
const transaction = TxId.make(a, 1, 1)
const prepare = { _tag: "Prepare", transaction, operations: [{ _tag: "Add", key: "x", amount: 1 }] } as const
const abort = { _tag: "Decide", transaction, decision: "abort" } as const
const commit = { ...abort, decision: "commit" } as const

/** Each command and each state passes through its codec. */
const after = (version: number, commands: ReadonlyArray<Command>) =>
  commands.reduce((state, command) => {
    const [next] = apply(state, decodeSync(Codecs.command, encodeSync(Codecs.command, command)), version)
    return decodeSync(Codecs.state, encodeSync(Codecs.state, next))
  }, initial)

it.each<[string, ReadonlyArray<Command>, number]>([
  ["the abort of another node", [{ by: b, process: 9, request: abort }], 1],
  ["the abort of a former process", [{ by: a, process: 4, request: abort }], 1],
  ["the abort of a former release", [{ by: a, request: abort }], 1],
  ["the work of a former process", [{ by: a, process: 5, request: commit }, { by: a, process: 4, request: prepare }], 0]
])("law: %s has no effect in any version, and an old log replays as before", (_, late, held) => {
  const commands = [{ by: a, process: 5, request: prepare }, ...late]
  expect(after(2, commands).hosts.size).toBe(held)
  expect(after(1, commands).hosts.size).toBe(held)
  const old = after(1, commands.map(({ by, request }) => ({ by, request })))
  expect([old.hosts.size, old.processes]).toEqual([1 - held, undefined])
})

it("law: a later process can abort the promise of its node", () => {
  expect(after(2, [{ by: a, request: prepare }, { by: a, process: 2, request: abort }]).hosts.size).toBe(0)
})
