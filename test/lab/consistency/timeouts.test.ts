/** Histories in which many operations have no answer. */
import { describe, expect, it } from "@effect/vitest"
import * as Choice from "synod/core/Choice"
import type { LogInput } from "synod/lab/consistency/Collections"
import { log } from "synod/lab/consistency/Collections"
import type { History } from "synod/lab/consistency/History"
import { makeRecorder } from "synod/lab/consistency/History"
import { check } from "synod/lab/consistency/Linearizability"
import type { KeyValueInput, RegisterInput, Specification, Value } from "synod/lab/consistency/Specification"
import { casRegister, keyValue } from "synod/lab/consistency/Specification"
import { seedsTo } from "../../scale.js"
import { canExplain, verify } from "./bruteForce.js"

/** An object, how to draw its next operation, and the results that an operation can have in a state. */
interface Drawn<S, I> {
  readonly specification: Specification<S, I, Value>
  readonly input: (choice: Choice.Choice, fresh: string) => I
  readonly outputs: (state: S) => ReadonlyArray<Value>
}

const pick = <A>(choice: Choice.Choice, all: ReadonlyArray<A>): A => all[choice.below(all.length, "pick")]!

const key = "k"
const outputs = (state: Value) => [state, null, true, false]

/** Values that are prefixes and parts of each other, and values that only an append makes a text. */
const confusable = ["", "a", "b", "ab", "1", 1, false, "false", null]

const store: Drawn<Value, KeyValueInput> = {
  specification: keyValue(),
  input: (choice) =>
    pick<KeyValueInput>(choice, [
      { _tag: "Get", key },
      { _tag: "Get", key },
      { _tag: "Append", key, value: pick(choice, ["", "a", "b", "ab"]) },
      { _tag: "Append", key, value: pick(choice, ["a", "c", "1"]) },
      { _tag: "Put", key, value: pick(choice, confusable) },
      { _tag: "Cas", key, from: pick(choice, confusable), to: pick(choice, confusable) },
      { _tag: "Delete", key }
    ]),
  outputs: (state) => [true, false, state, null]
}

const register: Drawn<Value, RegisterInput> = {
  specification: casRegister(),
  input: (choice) =>
    pick<RegisterInput>(choice, [
      { _tag: "Read" },
      { _tag: "Write", value: pick(choice, confusable) },
      { _tag: "Cas", from: pick(choice, confusable), to: pick(choice, confusable) }
    ]),
  outputs
}

const entries: Drawn<ReadonlyArray<Value>, LogInput> = {
  specification: log(),
  input: (choice) =>
    pick<LogInput>(choice, [
      { _tag: "Append", key, value: pick(choice, [1, 12, "1", null]) },
      { _tag: "Append", key, value: pick(choice, [1, 2, 3]) },
      { _tag: "Append", key, value: 4 },
      { _tag: "Entry", key, index: choice.below(3, "index") },
      { _tag: "Length", key },
      { _tag: "Entries", key }
    ]),
  outputs: (state) => [...state.length % 2 === 0 ? [null] : [], state.length, JSON.stringify(state), ...state, null]
}

const appends: Drawn<Value, KeyValueInput> = {
  specification: keyValue(),
  input: (choice, value) => {
    const n = choice.below(8, "kind")
    return n < 2 ? { _tag: "Get", key } : { _tag: n === 2 ? "Put" : "Append", key, value }
  },
  outputs
}

/**
 * Runs three clients against the object. `lost` of 10 operations have no answer, and take effect at any later time or
 * never. `stale` of 100 are answered from an earlier state.
 */
const run = <S, I>(object: Drawn<S, I>, seed: number, size: number, lost: number, stale: number): History<I, Value> => {
  const { specification } = object
  const choice = Choice.random(seed)
  const recorder = makeRecorder<I, Value>()
  const states = [specification.initial]
  const apply = (input: I) => states.push(specification.step(states.at(-1)!, input, undefined)!)
  const late: Array<I> = []
  const open = new Map<number, { readonly process: number; readonly input: I; output?: Value }>()
  for (let called = 0; called < size || open.size > 0;) {
    const client = choice.below(3, "client")
    const call = open.get(client)
    if (late.length > 0 && choice.below(8, "late") === 0) apply(late.splice(choice.below(late.length, "which"), 1)[0]!)
    if (call === undefined) {
      if (called === size) continue
      const input = object.input(choice, `v${called} `)
      recorder.invoke(++called, input)
      if (choice.below(10, "lost") < lost) late.push(input)
      else open.set(client, { process: called, input })
    } else if (call.output === undefined) {
      const state = choice.below(100, "stale") < stale ? pick(choice, states) : states.at(-1)!
      call.output = object.outputs(state).find((one) => specification.step(state, call.input, one) !== undefined)!
      apply(call.input)
    } else {
      recorder.ok(call.process, call.output)
      open.delete(client)
    }
  }
  return recorder.history()
}

const agrees = <S, I>(object: Drawn<S, I>): void => {
  const { specification } = object
  const verdicts = seedsTo(500).map((seed) => {
    const history = run(object, seed, 8, 4, 50)
    const result = check(specification, history)
    expect([seed, result.verdict]).toEqual([
      seed,
      canExplain(specification, history.operations) ? "consistent" : "inconsistent"
    ])
    if (result.verdict === "consistent") expect(verify(specification, history, result.linearization!)).toBe(true)
    if (result.verdict === "inconsistent") {
      expect(verify(specification, history, result.linearization!, result.longestPrefix)).toBe(true)
      expect(canExplain(specification, history.operations, result.longestPrefix + 1)).toBe(false)
    }
    return result.verdict
  })
  expect(verdicts.filter((verdict) => verdict === "inconsistent").length).toBeGreaterThan(verdicts.length / 25)
}

describe("the pruned search agrees with a brute force over all orders", () => {
  it("for a store", () => agrees(store))
  it("for a register", () => agrees(register))
  it("for a log", () => agrees(entries))

  it("for a copy of a specification with another step", () => {
    const exact = keyValue()
    const prepending: typeof exact = {
      ...exact,
      step: (state, input, output) =>
        input._tag === "Append" ? input.value + String(state ?? "") : exact.step(state, input, output)
    }
    agrees({ ...appends, specification: prepending })
  })
})

describe("timed-out appends get a verdict in few steps", () => {
  const budget = { steps: 200_000 }

  it.each([12, 24, 36])("%i of them, of which reads show some", (count) => {
    const verdictOf = (...reads: ReadonlyArray<ReadonlyArray<number>>) => {
      const recorder = makeRecorder<KeyValueInput, Value>()
      for (let n = 0; n < count; n++) recorder.invoke(n, { _tag: "Append", key, value: `v${n} ` })
      for (const read of reads) {
        recorder.invoke("reader", { _tag: "Get", key })
        recorder.ok("reader", read.map((n) => `v${n} `).join(""))
      }
      return check(keyValue(), recorder.history(), budget).verdict
    }
    const all = Array.from({ length: count }, (_, n) => count - 1 - n)
    expect(verdictOf([7, 2], [7, 2, 9, 0, 4, 1, 8])).toBe("consistent")
    expect(verdictOf(all)).toBe("consistent")
    expect(verdictOf([7, 2], [7, 9, 2])).toBe("inconsistent")
    expect(verdictOf(all, [...all, 0])).toBe("inconsistent")
  })

  it("among puts and reads of several clients", () => {
    const verdicts = seedsTo(100).map((seed) => {
      expect(check(keyValue(), run(appends, seed, 100, 5, 0), budget).verdict).toBe("consistent")
      return check(keyValue(), run(appends, seed, 100, 5, 5), budget).verdict
    })
    expect(new Set(verdicts)).toEqual(new Set(["consistent", "inconsistent"]))
  })

  it("to a log", () => {
    const verdictOf = (read: ReadonlyArray<number>) => {
      const recorder = makeRecorder<LogInput, Value>()
      for (let value = 0; value < 36; value++) recorder.invoke(value, { _tag: "Append", key, value })
      recorder.invoke("reader", { _tag: "Entries", key })
      recorder.ok("reader", JSON.stringify(read))
      return check(log(), recorder.history(), budget).verdict
    }
    expect(verdictOf([7, 2, 29, 0, 4, 1, 8])).toBe("consistent")
    expect(verdictOf([7, 2, 29, 0, 4, 1, 7])).toBe("inconsistent")
  })
})
