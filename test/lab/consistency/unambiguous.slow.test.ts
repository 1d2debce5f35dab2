import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import {
  priorityQueue,
  type PriorityQueueInput,
  queue,
  type QueueInput,
  stack,
  type StackInput
} from "synod/lab/consistency/Collections"
import { type Event, fromEvents, type History, MalformedHistory } from "synod/lab/consistency/History"
import { check, checkWith, type Result } from "synod/lab/consistency/Linearizability"
import { keyValue, type KeyValueInput, type Specification, type Value } from "synod/lab/consistency/Specification"
import { scaled, sized } from "../../scale.js"
import { canExplain, historyOf, partOf, verify } from "./bruteForce.js"

/** The same history with its writes numbered in the order of their calls, so that each value is written once. */
const numbered = <I>(history: History<I, Value>, write: (input: I, value: number) => I): History<I, Value> => {
  let next = 0
  const events = history.events.map((event): Event<I, Value> => {
    if (event.type !== "invoke") return event
    const input = write(event.input, next + 1)
    if (input !== event.input) next++
    return { ...event, input }
  })
  const renamed = fromEvents(events)
  if (renamed instanceof MalformedHistory) throw renamed
  return renamed
}

const { constantFrom } = FastCheck

const registerHistory = historyOf<KeyValueInput>(
  constantFrom<KeyValueInput>(
    { _tag: "Get", key: "a" },
    { _tag: "Get", key: "a" },
    { _tag: "Put", key: "a", value: 0 },
    { _tag: "Put", key: "a", value: 0 },
    { _tag: "Get", key: "b" }
  ),
  (input) => input._tag !== "Get" ? [null] : input.key === "a" ? [1, 1, 2, 2, 3, null] : [null],
  9
).map((history) => numbered(history, (input, value) => input._tag === "Put" ? { ...input, value } : input))

const queueHistory = historyOf<QueueInput>(
  constantFrom<QueueInput>(
    { _tag: "Enqueue", key: "q", value: 0 },
    { _tag: "Enqueue", key: "q", value: 0 },
    { _tag: "Dequeue", key: "q" },
    { _tag: "Dequeue", key: "q" }
  ),
  (input) => input._tag === "Enqueue" ? [null] : [1, 1, 2, 2, 3, null, null],
  9
).map((history) => numbered(history, (input, value) => input._tag === "Enqueue" ? { ...input, value } : input))

const stackHistory = historyOf<StackInput>(
  constantFrom<StackInput>(
    { _tag: "Push", key: "s", value: 0 },
    { _tag: "Push", key: "s", value: 0 },
    { _tag: "Pop", key: "s" },
    { _tag: "Pop", key: "s" }
  ),
  (input) => input._tag === "Push" ? [null] : [1, 1, 2, 2, 3, null, null],
  9
).map((history) => numbered(history, (input, value) => input._tag === "Push" ? { ...input, value } : input))

/** Later values are smaller, except every third. */
const priorityHistory = historyOf<PriorityQueueInput>(
  constantFrom<PriorityQueueInput>(
    { _tag: "Insert", key: "p", value: 0 },
    { _tag: "Insert", key: "p", value: 0 },
    { _tag: "Take", key: "p" },
    { _tag: "Take", key: "p" }
  ),
  (input) => input._tag === "Insert" ? [null] : [8, 7, 7, 16, 5, null, null],
  9
).map((history) =>
  numbered(
    history,
    (input, value) => input._tag === "Insert" ? { ...input, value: value % 3 === 0 ? 13 + value : 9 - value } : input
  )
)

const agree = async <S, I>(
  specification: Specification<S, I, Value>,
  histories: FastCheck.Arbitrary<History<I, Value>>,
  numRuns: number
) => {
  const seen: Array<Result["verdict"]> = []
  await FastCheck.assert(
    FastCheck.property(histories, (history) => {
      const short = check(specification, history)
      const searched = checkWith("pure-in-every-state", specification, history, {})
      seen.push(short.verdict)
      expect(short.verdict).toBe(searched.verdict)
      if (short.verdict === "consistent") expect(verify(specification, history, short.linearization!)).toBe(true)
      if (short.verdict === "inconsistent" && searched.verdict === "inconsistent") {
        expect([short.longestPrefix, short.blocked, short.partition])
          .toEqual([searched.longestPrefix, searched.blocked, searched.partition])
        const part = partOf(specification, history, short.partition)
        const alone = {
          events: history.events,
          operations: history.operations.map((each) =>
            part.includes(each) ? each : { ...each, outcome: "fail" as const }
          )
        }
        const order = short.linearization!
        expect(verify(specification, alone, order, short.longestPrefix)).toBe(true)
      }
    }),
    { numRuns, seed: 20261124 }
  )
  const consistent = seen.filter((verdict) => verdict === "consistent").length
  expect(consistent).toBeGreaterThan(numRuns / 20)
  expect(consistent).toBeLessThan(numRuns * 19 / 20)
}

describe("if each value is written once, the check without a search agrees with the search", () => {
  it("register: same verdict, same prefix, and a valid order", () =>
    agree(keyValue(), registerHistory, scaled(250, 1_000)))
  it("queue: same verdict, same prefix, and a valid order", () => agree(queue(), queueHistory, scaled(250, 1_000)))

  it("stack: same verdict, same prefix, and a valid order", () => agree(stack(), stackHistory, scaled(250, 1_000)))

  it("priority queue: same verdict, same prefix, and a valid order", () =>
    agree(priorityQueue(), priorityHistory, scaled(250, 1_000)))

  it("a value that was written twice is decided by the search, and so is a write of the initial value", () => {
    const history = fromEvents<KeyValueInput, Value>([
      { type: "invoke", process: 1, input: { _tag: "Put", key: "a", value: null } },
      { type: "invoke", process: 2, input: { _tag: "Put", key: "a", value: 1 } },
      { type: "ok", process: 2, output: null },
      { type: "ok", process: 1, output: null },
      { type: "invoke", process: 3, input: { _tag: "Get", key: "a" } },
      { type: "ok", process: 3, output: null }
    ])
    if (history instanceof MalformedHistory) throw history
    expect(check(keyValue(), history)).toMatchObject({ verdict: "consistent", linearization: [1, 0, 2] })
  })
})

/**
 * `clients` take turns on one key, and two calls overlap at any time. Each read returns the latest write, except the
 * operation `broken`.
 */
const longHistory = (operations: number, clients: number, broken?: number): History<KeyValueInput, Value> => {
  const events: Array<Event<KeyValueInput, Value>> = []
  let latest: Value = null
  let written = 0
  for (let i = 0; i < operations; i++) {
    const process = i % clients
    const isWrite = i % 3 === 0
    const input: KeyValueInput = isWrite ? { _tag: "Put", key: "k", value: ++written } : { _tag: "Get", key: "k" }
    events.push({ type: "invoke", process, input })
    if (isWrite) latest = written
    // the previous client returns only now, so calls overlap
    if (i > 0) events.push(completions.shift()!)
    completions.push({ type: "ok", process, output: isWrite ? null : i === broken ? 1 : latest })
  }
  events.push(completions.shift()!)
  const history = fromEvents(events)
  if (history instanceof MalformedHistory) throw history
  return history
}
const completions: Array<Event<KeyValueInput, Value>> = []

describe("long histories", () => {
  it("many operations on one register take one step each, and a stale read is reported at its place", () => {
    const [steps, stale] = sized([20_000, 16_000], [100_000, 80_000])
    const good = longHistory(steps, 8)
    expect(check(keyValue(), good)).toMatchObject({ verdict: "consistent", steps })
    const bad = longHistory(steps, 8, stale)
    const result = check(keyValue(), bad)
    expect(result).toMatchObject({ verdict: "inconsistent", blocked: stale, steps })
  })
})

describe("long histories of a stack", () => {
  it("10,000 nested values are decided, and two pops in the wrong order are reported", () => {
    const values = Array.from({ length: 10_000 }, (_, i) => i)
    const history = (pops: ReadonlyArray<number>) => {
      const made = fromEvents<StackInput, Value>([
        ...values.flatMap((value): ReadonlyArray<Event<StackInput, Value>> => [
          { type: "invoke", process: 0, input: { _tag: "Push", key: "s", value } },
          { type: "ok", process: 0, output: null }
        ]),
        ...pops.flatMap((output): ReadonlyArray<Event<StackInput, Value>> => [
          { type: "invoke", process: 0, input: { _tag: "Pop", key: "s" } },
          { type: "ok", process: 0, output }
        ])
      ])
      if (made instanceof MalformedHistory) throw made
      return made
    }
    const pops = values.toReversed()
    expect(check(stack(), history(pops))).toMatchObject({ verdict: "consistent", steps: 20_000 })
    const wrong = [...pops.slice(0, 7_500), 2_498, 2_499, ...pops.slice(7_502)]
    expect(check(stack(), history(wrong))).toMatchObject({ verdict: "inconsistent", blocked: 17_500 })
  })
})

describe("the core of a refutation", () => {
  const budget = { core: 100_000 }

  const isRefutedCore = <S, I>(specification: Specification<S, I, Value>, history: History<I, Value>): boolean => {
    const result = check(specification, history, budget)
    if (result.verdict !== "inconsistent") return false
    const { isMinimal, operations, optional } = result.core!
    expect(isMinimal).toBe(true)
    const open = (id: number) => ({ ...history.operations[id]!, outcome: "unknown" as const })
    const required = operations.map((id) => history.operations[id]!)
    const free = optional.map(open)
    expect(canExplain(specification, [...required, ...free])).toBe(false)
    // the part also fails with the recorded outcomes
    expect(canExplain(specification, [...required, ...optional.map((id) => history.operations[id]!)])).toBe(false)
    for (const each of required) {
      const rest = required.filter((other) => other !== each)
      const isPure = each.outcome === "ok" && specification.isPure(each.input, each.output)
      expect(canExplain(specification, [...rest, ...free, ...(isPure ? [] : [open(each.id)])])).toBe(true)
    }
    return true
  }

  it("cannot be explained, but can be if any of its operations is weakened", async () => {
    let refuted = 0
    await FastCheck.assert(
      FastCheck.property(registerHistory, (history) => {
        if (isRefutedCore(keyValue(), history)) refuted++
      }),
      { numRuns: scaled(300, 1_500), seed: 11 }
    )
    await FastCheck.assert(
      FastCheck.property(queueHistory, (history) => {
        if (isRefutedCore(queue(), history)) refuted++
      }),
      { numRuns: scaled(300, 1_500), seed: 12 }
    )
    expect(refuted).toBeGreaterThan(sized(100, 500))
  })

  it("a stale read among 600 operations: the read, the write that it returned, and a write that it missed", () => {
    const history = longHistory(600, 4, 400)
    const result = check(keyValue(), history, { core: 1_000_000 })
    expect(result).toMatchObject({ verdict: "inconsistent", blocked: 400, core: { isMinimal: true } })
    if (result.verdict !== "inconsistent") return
    const { operations, optional } = result.core!
    // if the write that it returned were open, and no other read had returned it, it could have come after the missed
    // one
    expect([operations.length, operations[2]]).toEqual([3, 400])
    expect([...operations, ...optional]).toContain(0)
  })

  it("is not marked as minimal if its steps ran out", () => {
    const result = check(keyValue(), longHistory(600, 4, 400), { core: 2_000 })
    expect(result).toMatchObject({ verdict: "inconsistent", core: { isMinimal: false } })
  })
})
