/**
 * Witnesses of consistency as a predicate on histories.
 *
 * @since 0.1.0
 */
import * as Prng from "../../../core/Prng.js"
import type { Level } from "../../consistency/Consistency.js"
import { check, implies, levels } from "../../consistency/Consistency.js"
import type { Event, History } from "../../consistency/History.js"
import { fromEvents, MalformedHistory } from "../../consistency/History.js"
import * as Linearizability from "../../consistency/Linearizability.js"
import type { KeyValueInput, Value } from "../../consistency/Specification.js"
import { keyValue } from "../../consistency/Specification.js"
import type { Outcome, Row } from "./Witness.js"
import { decided } from "./Witness.js"

type Seen = History<KeyValueInput, Value>

const historyOf = (events: ReadonlyArray<Event<KeyValueInput, Value>>): Seen => {
  const history = fromEvents(events)
  if (history instanceof MalformedHistory) throw history
  return history
}

/**
 * Parses a history without concurrency: `p x=1` means that p writes 1 to x, `p x:1` that p reads 1 from x, and `p x:-`
 * that p finds no value.
 */
const inTurn = (words: string): Seen =>
  historyOf(
    words.split(", ").flatMap((word): ReadonlyArray<Event<KeyValueInput, Value>> => {
      const [, process, key, sign, value] = /^(\w) (\w)([=:])(\S+)$/.exec(word) ?? []
      if (process === undefined || key === undefined) throw new RangeError(`no operation: ${word}`)
      return sign === "="
        ? [
          { type: "invoke", process, input: { _tag: "Put", key, value: value! } },
          { type: "ok", process, output: null }
        ]
        : [
          { type: "invoke", process, input: { _tag: "Get", key } },
          { type: "ok", process, output: value === "-" ? null : value! }
        ]
    })
  )

const verdictOf = (level: Level, history: Seen): string => check(level, keyValue(), history).verdict

const has = (level: Level, words: string): Outcome => {
  const verdict = verdictOf(level, inTurn(words))
  return {
    verdict: verdict === "consistent" ? "Holds" : verdict === "unknown" ? "Incomplete" : "Violated",
    finding: `${words}: ${verdict}`
  }
}

// ---- the lattice

/**
 * Returns a random history of two or three sessions, two keys and six to eight operations. Each value is written once,
 * and reads return any value that was ever written.
 */
const randomHistory = (seed: number): Seen => {
  const prng = Prng.make(seed, "history")
  const sessions = 2 + prng.below(2)
  const events: Array<Event<KeyValueInput, Value>> = []
  const open = new Map<number, KeyValueInput>()
  const written = new Map<string, Array<string>>([["x", []], ["y", []]])
  let operations = 6 + prng.below(3)
  let values = 0
  while (operations > 0 || open.size > 0) {
    const process = prng.below(sessions)
    const input = open.get(process)
    if (input !== undefined) {
      const seen = written.get(input.key)!
      const output = input._tag === "Get" ? seen[prng.below(seen.length + 1)] ?? null : null
      events.push({ type: "ok", process, output })
      open.delete(process)
    } else if (operations > 0) {
      const key = prng.below(2) === 0 ? "x" : "y"
      const next: KeyValueInput = prng.below(2) === 0
        ? { _tag: "Put", key, value: `${++values}` }
        : { _tag: "Get", key }
      if (next._tag === "Put") written.get(key)!.push(`${values}`)
      open.set(process, next)
      events.push({ type: "invoke", process, input: next })
      operations--
    }
  }
  return historyOf(events)
}

/** Histories that are seldom generated at random. */
const examples: ReadonlyArray<Seen> = [
  "a z=1, a x=1, a y=1, b x=2, b z:-, b y:1, b x:2",
  "a x=1, b x=2, a x:2, b x:1",
  "a x=1, b x:-",
  "a x=1, a y:-, b y=2, b x:-",
  "a x=1, b x:1, b y=2, c y:2, c x:-",
  "a x=1, a x:-",
  "a x=1, b x:1, b x:-",
  "a x=1, a y=2, b y:2, b x:-",
  "a x=1, a x=2, b x:2, b x:1, c x:2",
  "a x=1, b x:1, b x=2, c x:2, c x:1",
  "a x=1, b x=2, c x:1, c x:2, c x:1",
  "a x=1, a y=3, b x=2, b y=4, c y:3, c x:2, c y:4, c x:1",
  "a x=1, d x:1, d y=3, b x=2, e x:2, e y=4, c y:3, c x:2, c y:4, c x:1"
].map(inTurn)

/** All levels except eventual consistency, which is not comparable. */
const chained: ReadonlyArray<Level> = levels.filter((level) => level !== "eventual")

/** Returns the levels of each of this number of histories. They are computed once. */
const population = (count: number): ReadonlyArray<ReadonlySet<Level>> => {
  const histories = [...examples, ...Array.from({ length: count }, (_, i) => randomHistory(i + 1))]
  return histories.map((history) => new Set(chained.filter((level) => verdictOf(level, history) === "consistent")))
}

const pairs: ReadonlyArray<readonly [Level, Level]> = chained.flatMap((one) =>
  chained.filter((other) => other !== one).map((other) => [one, other] as const)
)

const randoms = 600

const lattice = (isStrict: boolean): Outcome => {
  const found = population(randoms)
  const arrows = pairs.filter(([one, other]) => implies(one, other) !== isStrict)
  const isSeparated = ([one, other]: readonly [Level, Level]): boolean =>
    found.some((has) => has.has(one) && !has.has(other))
  const wrong = arrows.filter((arrow) => isSeparated(arrow) !== isStrict)
  const names = wrong.map(([one, other]) => `${one} and not ${other}`).join(", ")
  return decided(
    wrong.length === 0,
    isStrict
      ? `${arrows.length} pairs, each parted by one of ${found.length} histories${
        wrong.length === 0 ? "" : `, but for ${names}`
      }`
      : `${arrows.length} implications, none broken by ${found.length} histories${
        wrong.length === 0 ? "" : `, but for ${names}`
      }`
  )
}

// ---- the rows

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "3.1.1",
    statement: "consistency is a predicate on histories, not on states and operations alone",
    witnesses: [
      {
        claim: "linearizable: a read after the write returns the written value",
        bounds: "2 clients, 2 operations; the register ends as 1",
        predicted: "Holds",
        run: () => has("linearizable", "a x=1, b x:1")
      },
      {
        claim: "linearizable: the same operations, with the same final state of the register",
        bounds: "2 clients, 2 operations",
        predicted: "Violated",
        without: "the same result of the read",
        run: () => has("linearizable", "a x=1, b x:-")
      }
    ]
  },
  {
    kind: "Def",
    number: "3.1.2",
    statement: "strong consistency is linearizability: one legal order that respects program order and real time",
    witnesses: [
      {
        claim: "a stale read is linearizable",
        bounds: "2 clients, 2 operations",
        predicted: "Violated",
        run: () => has("linearizable", "a x=1, b x:-")
      },
      {
        claim: "a stale read is sequentially consistent: all nodes may see the same order",
        bounds: "2 clients, 2 operations",
        predicted: "Holds",
        without: "real time",
        run: () => has("sequential", "a x=1, b x:-")
      }
    ]
  },
  {
    kind: "Def",
    number: "3.1.3",
    statement: "weak: sequential, causal (CC, CCv, CM), PRAM, sessions, eventual",
    witnesses: [
      {
        claim: "a stronger level implies the weaker ones",
        bounds: `${randoms} random histories of at most 8 operations, and ${examples.length} of books`,
        predicted: "Holds",
        run: () => lattice(false)
      },
      {
        claim: "sequential consistency is local: two sequentially consistent registers are so together",
        bounds: "2 clients, 4 operations",
        predicted: "Violated",
        run: () => {
          const parts = ["a x=1, b x:-", "a y:-, b y=2"].map((words) => has("sequential", words).verdict)
          const whole = has("sequential", "a x=1, b y=2, a y:-, b x:-")
          return parts.every((verdict) => verdict === "Holds") ? whole : { ...whole, verdict: "Incomplete" }
        }
      },
      {
        claim: "the first of the two registers is sequentially consistent",
        bounds: "2 clients, 2 operations",
        predicted: "Holds",
        without: "the other register",
        run: () => has("sequential", "a x=1, b x:-")
      }
    ]
  },
  {
    kind: "Def",
    number: "3.3.1",
    statement: "CM = (O, S, R, C): operations, states, relations, constraint",
    witnesses: [
      {
        claim:
          "all levels are different: if neither of two levels implies the other, a history satisfies only one of them",
        bounds: `${chained.length} levels; ${randoms} random histories, and ${examples.length} of books`,
        predicted: "Holds",
        run: () => lattice(true)
      },
      {
        claim: "causal: a session may read an answer before the question",
        bounds: "3 clients, 5 operations",
        predicted: "Violated",
        run: () => has("causal", "a x=1, b x:1, b y=2, c y:2, c x:-")
      },
      {
        claim: "PRAM: a session may read an answer before the question",
        bounds: "3 clients, 5 operations",
        predicted: "Holds",
        without: "the reads-from relation between sessions",
        run: () => has("pram", "a x=1, b x:1, b y=2, c y:2, c x:-")
      }
    ]
  },
  {
    kind: "Alg",
    number: "3.3.1",
    statement: "consistency checker",
    witnesses: [
      {
        claim: "it explains a violation by a minimal core: no operation of it can be left out",
        bounds: "7 operations, of which 3 matter",
        predicted: "Holds",
        run: () => {
          const result = Linearizability.check(
            keyValue(),
            inTurn("a y=7, a x=1, b y:7, b x=2, c x:1, c y=8, a y:8"),
            { core: 10_000 }
          )
          if (result.verdict !== "inconsistent") return decided(false, `it says ${result.verdict}`)
          const { core } = result
          return decided(
            core?.isMinimal === true && core.operations.length === 3,
            `operations ${core?.operations.join(", ")} cannot be explained together`
          )
        }
      },
      {
        claim: "it always ends: if the step limit is reached, the verdict is unknown",
        bounds: "10 concurrent writes of one value each to one register, and reads, in 4 steps",
        predicted: "Incomplete",
        without: "enough steps",
        run: () => crowded(4)
      },
      {
        claim: "the same history, with enough steps",
        bounds: "10 concurrent writes and reads",
        predicted: "Holds",
        run: () => crowded(1_000_000)
      }
    ]
  }
]

/** Ten clients write the same two values concurrently, and then each reads one of them. */
const crowded = (steps: number): Outcome => {
  const clients = Array.from({ length: 10 }, (_, process) => process)
  const history = historyOf([
    ...clients.map((process) => ({
      type: "invoke" as const,
      process,
      input: { _tag: "Put" as const, key: "x", value: `${process % 2}` }
    })),
    ...clients.map((process) => ({ type: "ok" as const, process, output: null })),
    ...clients.map((process) => ({ type: "invoke" as const, process, input: { _tag: "Get" as const, key: "x" } })),
    ...clients.map((process) => ({ type: "ok" as const, process, output: "1" }))
  ])
  const { verdict } = Linearizability.check(keyValue(), history, { steps })
  return {
    verdict: verdict === "consistent" ? "Holds" : verdict === "unknown" ? "Incomplete" : "Violated",
    finding: `after at most ${steps} steps: ${verdict}`
  }
}
