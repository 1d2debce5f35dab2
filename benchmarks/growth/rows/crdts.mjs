import { Effect } from "effect"
import assert from "node:assert/strict"
import { Crdt, NodeId } from "synod"
import { keysOf, linear, timed, value } from "../row.mjs"

const { Counter, LastWriter, MultiValue, ObservedRemoveSet, TwoPhaseSet } = Crdt
const functions = { through: "functions" }
const ann = NodeId.make("ann")

/** Joins the delta of each change, as the manual does. */
const changed = (lattice, keys, change, start = lattice.empty) =>
  keys.reduce((state, key, i) => lattice.join(state, change(state, key, i)), start)

const changes = (name, size, lattice, change, countOf) =>
  linear(name, functions, size, function*(size) {
    const keys = keysOf(size)
    assert.equal(countOf(yield* timed(size, Effect.sync(() => changed(lattice, keys, change)))), size)
  })

const sets = ObservedRemoveSet.lattice()
const add = (set, key) => ObservedRemoveSet.add(set, ann, key)

export const rows = [
  changes("additions to a counter", 10_000, Counter.lattice, (counter) => Counter.add(counter, ann, 1), Counter.value),
  changes("additions to an observed-remove set", 500, sets, add, (set) => ObservedRemoveSet.members(set).size),
  changes(
    "additions to a two-phase set",
    500,
    TwoPhaseSet.lattice(),
    (_, key) => TwoPhaseSet.add(key),
    (set) => TwoPhaseSet.members(set).size
  ),
  changes(
    "keys of a last-writer map",
    500,
    LastWriter.registers(),
    (map, key, i) => LastWriter.set(map, ann, i, key, value),
    (map) => map.size
  ),
  changes(
    "writes of a multi-value register",
    3_000,
    MultiValue.lattice(),
    (register, _, i) => MultiValue.write(register, ann, i + 1),
    (register) => MultiValue.values(register)[0]
  ),
  linear("removals from an observed-remove set", functions, 300, function*(size) {
    const keys = keysOf(size)
    const full = changed(sets, keys, add)
    const left = yield* timed(size, Effect.sync(() => changed(sets, keys, ObservedRemoveSet.remove, full)))
    assert.equal(ObservedRemoveSet.members(left).size, 0)
  })
]
