/** Transactions that append to lists, as Elle checks them. */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import type { ListOperation, ListTransaction, Ordering } from "synod/lab/consistency/ListAppend"
import { AppendedTwice, check } from "synod/lab/consistency/ListAppend"
import { scaled, sized } from "../../scale.js"

/** Transactions whose steps take effect one by one and interleave freely, with all anomalies that this causes. */
const anyHistory: FastCheck.Arbitrary<ReadonlyArray<ListTransaction>> = FastCheck.record({
  shapes: FastCheck.array(
    FastCheck.array(FastCheck.record({ isRead: FastCheck.boolean(), key: FastCheck.constantFrom("x", "y") }), {
      minLength: 1,
      maxLength: 3
    }),
    { minLength: 2, maxLength: 4 }
  ),
  turns: FastCheck.array(FastCheck.nat(3), { minLength: 30, maxLength: 30 }),
  /** How many of the latest values a read misses. */
  blind: FastCheck.array(FastCheck.constantFrom(0, 0, 0, 0, 0, 1), { minLength: 12, maxLength: 12 }),
  processes: FastCheck.array(FastCheck.nat(1), { minLength: 4, maxLength: 4 })
}).map(({ blind, processes, shapes, turns }) => {
  const lists: { [key: string]: Array<number> } = { x: [], y: [] }
  const done = shapes.map((): Array<ListOperation> => [])
  const times = shapes.map((): Array<number> => [])
  let next = 1
  let reads = 0
  const step = (at: number, time: number) => {
    const shape = shapes[at]![done[at]!.length]
    if (shape === undefined) return
    const { isRead, key } = shape
    times[at]!.push(time)
    if (isRead) {
      const values = lists[key]!
      done[at]!.push({ kind: "read", key, values: values.slice(0, Math.max(0, values.length - blind[reads++]!)) })
    } else {
      lists[key]!.push(next)
      done[at]!.push({ kind: "append", key, value: next++ })
    }
  }
  turns.forEach((turn, time) => step(turn % shapes.length, time))
  shapes.forEach((shape, at) => shape.forEach((_, i) => step(at, turns.length + 4 * at + i)))
  // a process has one transaction at a time, so overlapping transactions get separate processes
  return done.map((operations, at): ListTransaction => {
    const overlaps = times.some((other, i) =>
      i !== at && processes[i] === processes[at] && other[0]! <= times[at]!.at(-1)! && times[at]![0]! <= other.at(-1)!
    )
    return {
      process: overlaps ? `own ${at}` : processes[at]!,
      outcome: "committed",
      operations,
      call: 2 * times[at]![0]!,
      return: 2 * times[at]!.at(-1)! + 1
    }
  })
})

/** Is there a serial order of the transactions that explains their reads? */
const isExplained = (transactions: ReadonlyArray<ListTransaction>, ordering: Ordering): boolean => {
  const isBefore = (a: ListTransaction, b: ListTransaction) =>
    ordering !== "none" && (ordering === "realtime" || a.process === b.process) && a.return < b.call
  const extend = (rest: ReadonlyArray<ListTransaction>, lists: ReadonlyMap<string, ReadonlyArray<unknown>>): boolean =>
    rest.length === 0 || rest.some((next) => {
      if (rest.some((other) => isBefore(other, next))) return false
      const after = new Map(lists)
      const agrees = next.operations.every((operation) => {
        const values = after.get(operation.key) ?? []
        if (operation.kind === "append") after.set(operation.key, [...values, operation.value])
        return operation.kind === "append" || JSON.stringify(operation.values) === JSON.stringify(values)
      })
      return agrees && extend(rest.filter((other) => other !== next), after)
    })
  return extend(transactions, new Map())
}

describe("list append", () => {
  it("agrees with a brute force over all serial orders: without an order, in process order and in real time", async () => {
    const seen = new Map<string, number>()
    await FastCheck.assert(
      FastCheck.property(anyHistory, (transactions) => {
        for (const ordering of ["none", "process", "realtime"] as const) {
          const result = check(transactions, { ordering })
          if (result instanceof AppendedTwice) throw result
          const expected = isExplained(transactions, ordering) ? "consistent" : "inconsistent"
          expect([ordering, result.verdict]).toEqual([ordering, expected])
          if (result.verdict !== "inconsistent") continue
          for (const { dependencies, name } of result.anomalies) {
            seen.set(name, (seen.get(name) ?? 0) + 1)
            // the edges form a cycle
            for (const [i, { to }] of dependencies.entries()) {
              expect(dependencies[(i + 1) % dependencies.length]!.from).toBe(to)
            }
          }
        }
      }),
      { numRuns: scaled(1_500), seed: 9 }
    )
    for (const name of ["G0", "G1b", "G1c", "G-single-item", "G2-item", "internal"]) {
      expect([name, seen.get(name)! > 5]).toEqual([name, true])
    }
    expect([...seen.keys()].some((name) => name.endsWith("-process"))).toBe(true)
    expect([...seen.keys()].some((name) => name.endsWith("-realtime"))).toBe(true)
  })

  const of = (
    process: number,
    outcome: ListTransaction["outcome"],
    ...operations: ReadonlyArray<ListOperation>
  ): ListTransaction => ({ process, outcome, operations, call: 2 * process, return: 2 * process + 1 })
  const append = (value: number): ListOperation => ({ kind: "append", key: "x", value })
  const read = (...values: ReadonlyArray<number>): ListOperation => ({ kind: "read", key: "x", values })
  const names = (...transactions: ReadonlyArray<ListTransaction>) => {
    const result = check(transactions)
    if (result instanceof AppendedTwice) throw result
    return result.verdict === "inconsistent" ? result.anomalies.map(({ name }) => name) : result.verdict
  }

  it("names the anomalies that a single read shows", () => {
    expect(names(of(0, "aborted", append(1)), of(1, "committed", read(1)))).toEqual(["G1a"])
    expect(names(of(0, "committed", append(1)), of(1, "committed", read(2)))).toContain("phantom")
    expect(names(
      of(0, "committed", append(1)),
      of(1, "committed", append(2)),
      of(2, "committed", read(1, 2)),
      of(3, "committed", read(2))
    )).toContain("incompatible-order")
    expect(names(of(0, "committed", append(1), read()))).toEqual(["internal"])
  })

  it("an append with an unknown outcome counts only if it was read", () => {
    expect(names(of(0, "unknown", append(1)), of(1, "committed", read()))).toBe("consistent")
    expect(names(of(0, "unknown", append(1), append(2)), of(1, "committed", read(1)))).toContain("G1b")
  })

  it("refuses a value that was appended twice, and respects its budget", () => {
    const twice = check([of(0, "committed", append(1)), of(1, "committed", append(1))])
    expect(twice).toBeInstanceOf(AppendedTwice)
    expect((twice as AppendedTwice).message).toBe("transactions 0 and 1 both append 1 to x")
    expect(check([of(0, "committed", append(1)), of(1, "committed", read(1))], { steps: 1 })).toMatchObject({
      verdict: "unknown",
      reason: "steps"
    })
  })

  it("finds no anomaly in thousands of correct transactions on 200 keys, in real time", () => {
    const lists = new Map<string, Array<number>>()
    const transactions = Array.from({ length: sized(4_000, 20_000) }, (_, i): ListTransaction => {
      const key = String(i % 200)
      const values = lists.get(key) ?? []
      const operations: ReadonlyArray<ListOperation> = [
        { kind: "read", key, values: values.slice() },
        { kind: "append", key, value: i }
      ]
      lists.set(key, [...values, i])
      return { process: i % 8, outcome: "committed", operations, call: 2 * i, return: 2 * i + 1 }
    })
    expect(check(transactions, { ordering: "realtime" })).toMatchObject({ verdict: "consistent" })
  })
})
