/** Entries of the log that are not commands: marks, and versions of the machine. */
import { describe, expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { decodeSync, encodeSync, fromSchema } from "synod/network/Codec"
import { batched, Marked } from "synod/services/consensus/internal/replica/batchMachine"
import { controlBatch, controlOf } from "synod/services/consensus/internal/replica/controlEntries"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { Batch, batchCodec, commandsOf } from "../../../../src/services/consensus/internal/replica/batch.js"

const command = fromSchema(Schema.Int)
const codec = batchCodec(command)

/** Adds, and from version 2 on twice. */
const adding = (version?: number, applyAll?: true) =>
  batched(ReplicatedStateMachine.machine("adding", {
    command: Schema.Int,
    result: Schema.Int,
    state: Schema.Int,
    initial: 0,
    version,
    apply: (total, by, version) => [total + version * by, version],
    applyAll: applyAll &&
      ((total, all, version) => [all.reduce((sum, by) => sum + version * by, total), all.map(() => version)])
  }))

const one = new Batch([1], encodeSync(command, 1), commandsOf(command))

describe("control entries", () => {
  it.each([{ _tag: "Mark" }, { _tag: "Version", version: 300 }] as const)(
    "law: $_tag survives its encoding",
    (entry) => {
      const read = decodeSync(codec, encodeSync(codec, controlBatch(entry)))
      expect(read.size).toBe(0)
      expect(read.commands).toEqual([])
      expect(controlOf(read.bytes)).toEqual(entry)
    }
  )

  it("a mark has the bytes of an empty batch, which old releases can read; other entries begin with bytes that they refuse", () => {
    expect([...encodeSync(codec, controlBatch({ _tag: "Mark" }))]).toEqual([0, 0])
    const [count, ...rest] = encodeSync(codec, controlBatch({ _tag: "Version", version: 2 }))
    expect(count).toBe(0)
    expect(rest[0]).toBeGreaterThan(0) // there are bytes but no command, so old releases refuse the batch
  })

  it("refuses an entry that a later release wrote", () => {
    expect(() => controlOf(Uint8Array.of(99))).toThrow(/a control entry of kind 99, which a later release wrote/)
    expect(() => decodeSync(codec, Uint8Array.of(0, 2, 65))).toThrow(/no control entry/)
  })
})

describe.each([undefined, true] as const)("the version in force (applyAll: %s)", (applyAll) => {
  it("is 1 until a control entry names a higher one, and never goes back", () => {
    const machine = adding(3, applyAll)
    let state = machine.initial
    const versions = [undefined, 2, undefined, 3, 2, undefined].flatMap((version) => {
      const step = machine.apply(state, version === undefined ? one : controlBatch({ _tag: "Version", version }))
      state = step.state
      return step.result.results
    })
    expect(versions).toEqual([1, 2, 3])
    expect(state).toEqual({ state: 6, revision: 3, version: 3 })
  })
})

describe("a node that does not know the version in force", () => {
  const entry = controlBatch({ _tag: "Version", version: 2 })
  const needs = /version 2 of the machine "adding" is in force, and this node knows version 1; start it with a release/

  it("halts at the entry, and at an image", () => {
    const old = adding()
    expect(() => old.apply(old.initial, entry)).toThrow(needs)
    const { state } = adding(2).apply(old.initial, entry)
    expect(() => old.decode(adding(2).encode({ state, sessions: [] }))).toThrow(needs)
  })
})

describe("images", () => {
  it("have the bytes of Synod 0.1.0 while version 1 is in force", () => {
    const image = { state: { state: 7, revision: 258, version: 1 }, sessions: [] }
    expect([...adding(2).encode(image)]).toEqual([130, 2, 7, 0])
    expect(adding(2).decode(Uint8Array.of(130, 2, 7, 0))).toEqual(image)
  })
})

describe("a mark", () => {
  it("does not change the state, and returns the state at its position once", () => {
    const machine = adding()
    const { result, state } = machine.apply(machine.apply(machine.initial, one).state, controlBatch({ _tag: "Mark" }))
    expect(state).toEqual({ state: 1, revision: 1, version: 1 })
    expect(result).toBeInstanceOf(Marked)
    expect((result as Marked<number>).take()).toBe(state)
    expect((result as Marked<number>).take()).toBeUndefined()
  })
})
