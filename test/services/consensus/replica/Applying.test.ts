import { describe, expect, it } from "@effect/vitest"
import * as Canonical from "synod/core/Canonical"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import { fromPages, toPages } from "synod/network/Paging"
import { NodeHalted } from "synod/node/NodeError"
import type * as KeyValue from "synod/protocols/key-value/KeyValue"
import { defaults } from "synod/protocols/replication/Limits"
import { begin } from "synod/protocols/replication/Snapshots"
import type { SnapshotDue } from "synod/protocols/replication/Types"
import type { Marked } from "synod/services/consensus/internal/replica/batchMachine"
import { batched, imageCodec } from "synod/services/consensus/internal/replica/batchMachine"
import { controlBatch } from "synod/services/consensus/internal/replica/controlEntries"
import * as StateMachine from "synod/services/consensus/StateMachine"
import { definition } from "synod/services/key-value/internal/machine"
import { Batch, commandsOf, Results, Thrown } from "../../../../src/services/consensus/internal/replica/batch.js"
import { MemoryPages } from "../../../network/codec/memoryPages.js"

const machine = StateMachine.machine("store", definition)
const oneByOne = { ...machine, applyAll: undefined }

const imageOf = (size: number) => ({
  state: {
    state: PersistentMap.from(Array.from({ length: size }, (_, i) => [`key ${i}`, "value ".repeat(10)] as const)),
    revision: 7,
    version: 1
  },
  sessions: [{
    id: 1,
    lowest: 2,
    used: 3,
    results: [{ sequence: 4, index: 5, result: new Results<KeyValue.Result>(6, 0, [new Thrown("no")]) }]
  }]
})

const written = (image: ReturnType<typeof imageOf>, pages: MemoryPages): string => {
  const steps = toPages(imageCodec(machine), image, pages)
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

const batchOf = (command: KeyValue.Command) =>
  new Batch([command], Codec.encodeSync(machine.command, command), commandsOf(machine.command))

const put = (key: string, value = "new") => batchOf({ _tag: "Put", key, value })

describe("the image of a replica", () => {
  it("is read from pages together with its sessions, and is then encoded to the same bytes", () => {
    const pages = new MemoryPages()
    const image = imageOf(1_000)
    const restored = fromPages(imageCodec(machine), written(image, pages), pages)
    expect(pages.reads).toBe(1)
    expect(restored.sessions).toEqual(image.sessions)
    expect(Canonical.fingerprint(batched(machine).encode(restored)))
      .toBe(Canonical.fingerprint(batched(machine).encode(image)))
  })

  for (const [name, one] of [["at once", machine], ["one by one", oneByOne]] as const) {
    it(`a command that needs a lost page stops the node, if commands are applied ${name}`, () => {
      const pages = new MemoryPages()
      const { state } = fromPages(imageCodec(machine), written(imageOf(1_000), pages), pages)
      pages.pages.clear()
      expect(() => batched(one).apply(state, put("key 3"), 1)).toThrowError(NodeHalted)
      expect(() => batched(one).apply(state, put("key 3"), 1)).toThrowError(/"store" is incomplete: page .* missing/)
    })
  }
})

describe("a sequence of batches", () => {
  const one = batched(machine)
  const textOf = (state: typeof one.initial) => Canonical.fingerprint(one.encode({ state, sessions: [] }))
  const transaction = batchOf({ _tag: "Transact", key: "k0", success: [{ _tag: "Put", key: "k0", value: "t" }] })
  const batches = [transaction, ...Array.from({ length: 200 }, (_, i) => put(`k${i % 90}`, String(i)))]
  const run = (from: typeof one.initial, series: (i: number) => object) =>
    batches.reduce((state, batch, i) => one.apply(state, batch, i + 1, series(i)).state, from)

  it("does not change its initial state, and ends in the same state as separate batches", () => {
    const begun = run(one.initial, () => ({}))
    const before = textOf(begun)
    const series = {}
    const after = run(begun, () => series)
    expect(textOf(begun)).toBe(before)
    expect(textOf(after)).toBe(textOf(run(begun, () => ({}))))
    expect(textOf(after)).not.toBe(before)
  })

  it("does not change the state that a mark keeps", () => {
    const series = {}
    const state = run(one.initial, () => series)
    const { result } = one.apply(state, controlBatch({ _tag: "Mark" }), 300, series)
    const kept = (result as Marked<typeof one.initial.state>).take()!
    const before = textOf(kept)
    for (const key of ["k1", "k2"]) one.apply(state, put(key, "later"), 301, series)
    expect(textOf(kept)).toBe(before)
  })

  it("does not change the state of a snapshot that is due, although the series goes on from step to step", () => {
    const step = (from: typeof one.initial, key: string) =>
      one.apply(from, put(key, "later"), 400, one.series?.()).state
    let state = step(run(one.initial, one.series!), "k3")
    const due: Array<SnapshotDue<typeof one.initial, Results<KeyValue.Result>>> = []
    const config = { ...defaults, machine: one, snapshotsBy: "application", rules: { fold: () => undefined } } as const
    const draft = { machine: state, sessions: [], applied: 400, appliedBytes: 9 }
    const out = { persist: () => {}, now: { emit: (event: (typeof due)[number]) => due.push(event) } }
    begin(config as never, draft as never, { index: 400 }, out as never)
    const before = textOf(due[0]!.image.state)
    for (const key of ["k1", "k2", "new"]) state = step(state, key)
    expect(textOf(due[0]!.image.state)).toBe(before)
    expect(textOf(state)).not.toBe(before)
  })
})
