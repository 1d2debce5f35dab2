/** The size of a state is known without encoding the state. */
import { describe, expect, it } from "@effect/vitest"
import { encodeSync } from "synod/network/Codec"
import type { Command } from "synod/protocols/key-value/KeyValue"
import { StateSize } from "../../../../../src/services/consensus/internal/replica/snapshot/StateSize.js"
import { definition } from "../../../../../src/services/key-value/internal/machine.js"

const machine = { name: "kv", ...definition }

const applied = (size: StateSize, commands: ReadonlyArray<Command>, before = definition.initial) => {
  let state = before
  for (const command of commands) {
    size.applied(machine, state, [command], encodeSync(definition.command, command).length)
    state = definition.apply(state, command)[0]
  }
  return state
}

const put = (key: string, value: string): Command => ({ _tag: "Put", key, value })

describe("StateSize", () => {
  it("law: it is never smaller than the encoded state, and close to it near the limit", () => {
    const size = new StateSize({ bytes: 4_000, option: "maxStateBytes" })
    const commands = Array.from({ length: 500 }, (_, i) => put(`k${i % 100}`, "ü".repeat(i % 20)))
    const state = applied(size, [
      ...commands,
      { _tag: "Delete", key: "k1" },
      { _tag: "Delete", key: "k1" },
      { _tag: "CompareAndSet", key: "k2", from: undefined, to: "no" }
    ])
    const length = encodeSync(definition.state, state).length
    expect(size.bytes).toBeGreaterThanOrEqual(length)
    expect(size.bytes).toBeLessThan(length + 2_000)
  })

  it("law: an image corrects it, whatever was applied meanwhile, unless another state was installed", () => {
    const size = new StateSize({ bytes: 1_000_000, option: "maxStateBytes" })
    const before = applied(size, Array.from({ length: 50 }, () => put("same", "value")))
    expect([size.bytes > 500, size.isGuessed]).toEqual([true, true])
    const done = size.due("State")
    const surplus = size.bytes
    applied(size, [put("b", "c")], before)
    const later = size.bytes - surplus
    done(12)
    expect(size.bytes).toBe(12 + later)
    const late = size.due("State")
    size.begin(7)
    late(1_000)
    expect(size.bytes).toBe(7)
  })

  it.each([[0, 1], [1, 0]])("law: images that overlap correct it once, in the order %i, %i", (first, second) => {
    const size = new StateSize({ bytes: 1_000_000, option: "maxStateBytes" })
    size.begin(100)
    const images = [size.due("State"), size.due("State")]
    images[first]!(300)
    images[second]!(300)
    expect([size.bytes, size.isGuessed]).toEqual([300, false])
  })
})
