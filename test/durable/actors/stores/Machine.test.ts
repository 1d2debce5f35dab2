import { createHash } from "node:crypto"
import { describe, expect, it } from "vitest"
import * as Prng from "../../../../src/core/Prng.js"
import type { Command } from "../../../../src/durable/actors/internal/stores/commands.js"
import { addKey, keysAfter, keysBefore, removeKey } from "../../../../src/durable/actors/internal/stores/keyIndex.js"
import { memoryMachine as machine } from "../../../../src/durable/actors/internal/stores/memoryMachine.js"
import { decodeSync, encodeSync } from "../../../../src/network/Codec.js"
import { seedsTo } from "../../../scale.js"
import { batch, claim, put } from "./conformance.js"

describe("the order of keys", () => {
  it.each(seedsTo(3))("law: it is that of a sorted list, and an empty set has no nodes, seed %i", (seed) => {
    const random = Prng.make(seed)
    const [nodes, keys] = [new Map<string, string>(), new Array<string>()]
    for (let step = 0; step < 2_000 || keys.length > 0; step++) {
      if (step < 2_000 && (keys.length === 0 || random.below(4) > 0)) {
        const key = `${random.below(1_000)} ${step}`.padEnd([0, 100, 1_000][random.below(1 + seed % 3)]!)
        addKey(nodes, "t/", key)
        keys.push(key)
      } else removeKey(nodes, "t/", keys.splice(random.below(keys.length), 1)[0]!)
      if (step % 100 > 0) continue
      const after = ["", String(random.below(1_000)), keys[0] ?? ""][random.below(3)]!
      expect([...keysAfter(nodes, "t/", after)].join()).toBe(keys.filter((key) => key > after).sort().join())
      expect([...keysBefore(nodes, "t/", after)].toReversed()).toEqual(keys.filter((key) => key < after).sort())
    }
    expect(nodes.size).toBe(0)
  })

  it("a scan reads one path, and a queue leaves no nodes behind", () => {
    const nodes = new Map<string, string>()
    const keyOf = (i: number) => String(i).padStart(40, "0")
    for (let i = 0; i < 10_000; i++) addKey(nodes, "t/", keyOf(i))
    let reads = 0
    const [next] = keysAfter({ get: (name) => (reads++, nodes.get(name)) }, "t/", keyOf(7_000))
    expect([next, reads <= 5]).toEqual([keyOf(7_001), true])
    const [previous] = keysBefore({ get: (name) => (reads++, nodes.get(name)) }, "t/", keyOf(7_000))
    expect([previous, reads <= 10]).toEqual([keyOf(6_999), true])
    for (let i = 0; i < 9_999; i++) removeKey(nodes, "t/", keyOf(i))
    expect([...nodes.keys()]).toEqual(["t/"])
  })
})

const commit = (...batches: Array<ReturnType<typeof batch>>): Command => ({ _tag: "Commit", batches, isFull: false })

it.each(seedsTo(2))("law: the growth of a commit is that of the encoded state, seed %i", (seed) => {
  const random = Prng.make(seed)
  let state = machine.initial
  const sizeOf = () => encodeSync(machine.state, state).length - (state.values.size > 127 ? 1 : 0)
  for (let sequence = 1; sequence <= 100; sequence++) {
    const keys = new Set(Array.from({ length: 10 }, () => `account number ${random.below(300)}`))
    const writes = [...keys].map((key) =>
      put("actors", key, random.below(4) === 0 ? undefined : "x".repeat(random.below(200)))
    )
    const command = commit(batch(0, random.below(10) === 0 ? 1 : 0, sequence, ...writes))
    const expected = sizeOf() + machine.growth!(state, command)
    state = machine.apply(state, command)[0]
    expect(sizeOf()).toBe(expected)
  }
})

it("the stored bytes do not change", () => {
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex")
  const commands: Array<Command> = [
    { _tag: "Create", partitions: 2 },
    { _tag: "Coordinate", writes: [put("members", "a", "m")], claims: [claim(1, 0)] },
    commit(batch(1, 1, 300, put("actors", "ann", "5"), put("answers", "1"))),
    { _tag: "Commit", batches: [batch(1, 1, 301, put("keys", "k", "")), batch(0, 1, 1)], isFull: true }
  ]
  const [state, results] = machine.applyAll!(machine.initial, commands)
  const encoded = commands.map((one) => encodeSync(machine.command, one))
  expect(encoded.map((one) => decodeSync(machine.command, one))).toEqual(commands)
  expect([...encoded, ...results.slice(2).map((one) => encodeSync(machine.result, one))].map(hex))
    .toMatchInlineSnapshot(`
      [
        "0002",
        "01016d0261026d0101000261",
        "02010101ac02026106616e6e02356e023100",
        "03020101ad02016b026b0100010100",
        "0100",
        "020201",
      ]
    `)
  expect(hex(encodeSync(machine.state, state))).toMatchInlineSnapshot(
    `"040c61312f616e6e013518532f706172746974696f6e73010206502f310501ac020261086d302f61016d0404502f06610a31066d302f06610a6104532f18610a706172746974696f6e730661312f0a610a616e6e"`
  )
  const keys = Array.from({ length: 3_000 }, (_, i) => `account ${i * 7 % 3_000}`)
  const [large] = machine.applyAll!(state, [
    commit(batch(0, 0, 1, ...keys.map((key) => put("actors", key, "")))),
    commit(batch(0, 0, 2, ...keys.slice(500).map((key) => put("actors", key))))
  ])
  expect(createHash("sha256").update(encodeSync(machine.state, large)).digest("hex")).toMatchInlineSnapshot(
    `"3cb631dff4985a16ebc9dc38070bd76e46572ccae1e9c36830b2a22e75f09ea5"`
  )
})
