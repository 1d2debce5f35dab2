import { BigDecimal, Chunk, Data, Duration, Exit, HashMap, HashSet, Option, Result, Schema, Trie } from "effect"
import * as DateTime from "effect/DateTime"
import * as MutableHashMap from "effect/MutableHashMap"
import * as MutableHashSet from "effect/MutableHashSet"
import { describe, expect, it } from "vitest"
import { paxos } from "../../../src/lab/catalogue/checked/Paxos.js"
import * as Checker from "../../../src/lab/checker/Checker.js"
import * as Checkpoint from "../../../src/lab/checker/Checkpoint.js"
import * as ActionModel from "../../../src/lab/model/ActionModel.js"
import * as Symmetry from "../../../src/lab/model/Symmetry.js"

class Point extends Data.Class<{ readonly n: number }> {}
class Job extends Data.TaggedClass("Job")<{ readonly n: number }> {}
class Refused extends Data.TaggedError("Refused")<{ readonly n: number }> {}
class Money extends Schema.Class<Money>("Money")({ n: Schema.Int }) {}
class Vote extends Data.Class<{ readonly by: string }> {}

const instant = (millis: number) => Option.getOrThrow(DateTime.make(millis))

const boxes: Record<string, (n: number) => unknown> = {
  "Data.Class": (n) => new Point({ n }),
  "Data.TaggedClass": (n) => new Job({ n }),
  "Data.TaggedError": (n) => new Refused({ n }),
  "Schema.Class": (n) => new Money({ n }),
  HashMap: (n) => HashMap.make(["k", n], ["l", 0]),
  HashSet: (n) => HashSet.make(n, -1),
  MutableHashMap: (n) => MutableHashMap.make(["k", n]),
  MutableHashSet: (n) => MutableHashSet.make(n),
  Chunk: (n) => Chunk.make(0, n),
  Trie: (n) => Trie.make(["k", n]),
  Option: (n) => [Option.some(n), Option.none()],
  Either: (n) => [Result.succeed(n), Result.fail(0)],
  "a successful Exit": (n) => Exit.succeed(n),
  "a failed Exit": (n) => Exit.fail(n),
  Duration: (n) => Duration.millis(n),
  BigDecimal: (n) => BigDecimal.fromBigInt(BigInt(n)),
  DateTime: (n) => instant(n),
  "classes in collections": (n) => HashMap.make([new Point({ n: 0 }), Chunk.of(new Money({ n }))])
}

/** Each of five steps chooses one of two contents. All but the first are reached from two states. */
const modelOf = (box: (n: number) => unknown) =>
  ActionModel.make<{ readonly n: number; readonly box: unknown }>({
    name: "boxes",
    initial: [{ n: 0, box: box(0) }],
    actions: [{
      name: "next",
      reads: ["n"],
      step: ({ n }) => n < 5 ? [1, 100].map((by) => ({ n: n + 1, box: box(n + by) })) : []
    }],
    properties: [{ name: "is bounded", kind: "always", holds: ({ n }) => n <= 5 }]
  })

/** Returns the number of states that these values are. */
const statesOf = (...values: ReadonlyArray<unknown>) =>
  Checker.check(ActionModel.make({ name: "m", initial: values.map((box) => ({ box })), actions: [], properties: [] }))
    .distinctStates

describe("the data types of Effect in a state", () => {
  it.each(Object.entries(boxes))("%s is compared by its content", (_, box) => {
    expect(Checker.check(modelOf(box))).toMatchObject({
      distinctStates: 11,
      complete: true,
      properties: [{ verdict: "holds" }]
    })
  })

  it("how a collection was built does not count, and the order of a Chunk does", () => {
    expect(statesOf(HashSet.make(1, 2), HashSet.remove(HashSet.make(3, 2, 1), 3))).toBe(1)
    expect(statesOf(HashMap.make(["a", 1], ["b", 2]), HashMap.make(["b", 2], ["a", 1]))).toBe(1)
    expect(statesOf(Chunk.make(1, 2), Chunk.append(Chunk.of(1), 2), Chunk.make(2, 1))).toBe(2)
  })

  it("a filled cache does not count, and the class does", () => {
    const read = instant(1)
    DateTime.toPartsUtc(read)
    expect(statesOf(read, instant(1))).toBe(1)
    expect(statesOf(new Point({ n: 1 }), new Money({ n: 1 }), { n: 1 })).toBe(3)
  })

  it("a checkpoint holds classes and a HashMap, and refuses a Chunk with the cause", () => {
    const resumed = (box: (n: number) => unknown) => {
      const first = Checker.start(modelOf(box))
      first.run({ maxStates: 4 })
      const second = Checker.start(modelOf(box))
      Checkpoint.load(second, structuredClone(Checkpoint.save(first)))
      return second.run().distinctStates
    }
    expect(resumed((n) => HashMap.make([new Point({ n: 0 }), new Money({ n })]))).toBe(11)
    expect(() => resumed(Chunk.of)).toThrow("refers to itself, as a Chunk")
  })

  it("a symmetry renames the content of classes, Options and Exits, and refuses collections", () => {
    const swap = new Map([["a", "b"], ["b", "a"]])
    const holding = (by: string) => [new Vote({ by }), Option.some(by), Result.fail(by), Exit.succeed(by)]
    expect(JSON.stringify(Symmetry.permute(holding("a"), swap))).toBe(JSON.stringify(holding("b")))
    expect(() => Symmetry.permute(HashSet.make("a"), swap)).toThrow("cannot be renamed")
  })
})

describe("a model of the other kind", () => {
  it("is refused with the name of the function that checks it", () => {
    expect(() => Checker.check(paxos({ nodes: 2, proposers: 1 }) as never)).toThrow("`Checker.checkSystem`")
    expect(() => Checker.checkSystem(modelOf(Number) as never)).toThrow("`Checker.check`")
  })
})
