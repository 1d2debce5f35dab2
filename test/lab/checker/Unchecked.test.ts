import { deserialize, serialize } from "node:v8"
import * as Checker from "synod/lab/checker/Checker"
import * as Checkpoint from "synod/lab/checker/Checkpoint"
import * as Fairness from "synod/lab/model/Fairness"
import * as Formula from "synod/lab/model/Formula"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Workload from "synod/lab/model/Workload"
import { describe, expect, it } from "vitest"

const always = (holds) => [{ name: "claim", kind: "always", holds }]

/** Three counters. */
const counters = ({ early = 99, first = 0, last = 4, ...more } = {}) => ({
  name: "counters",
  initial: [{ a: first, b: 0, c: 0 }],
  actions: ["a", "b", "c"].map((k) => ({ name: k, reads: [k], step: (v) => v[k] < last ? [{ [k]: v[k] + 1 }] : [] })),
  properties: always(({ a, b, c }) => !(a === early && b === 1 && c === 0)),
  ...more
})

/** Each node replies, and then persists. */
const store = ({ amount = 1, ...more } = {}) =>
  SystemModel.make({
    name: "store",
    nodes: ["a", "b", "c"],
    network: NetworkModel.unordered(),
    history: SystemModel.noHistory,
    faults: { crashes: 1 },
    clients: [Workload.script(["a", "b", "c"], ["x", "y"])],
    protocol: {
      name: "store",
      durable: { empty: 0, fold: (sum, record) => sum + record },
      start: (_, sum) => sum,
      onMessage: (sum) => sum,
      onRequest: (sum, id, _, out) => {
        out.reply(id, "ok")
        out.persist(amount)
        return sum + amount
      }
    },
    properties: always(() => true),
    ...more
  })

describe("a checkpoint", () => {
  const continued = (first, second, maxStates = 60) => {
    first.run({ maxStates })
    Checkpoint.load(second, deserialize(serialize(Checkpoint.save(first))))
    return second.run()
  }

  it("law: is refused after a change of a function or of the data of the model", () => {
    for (
      const [change, place] of [
        [{ early: 2 }, "property claim"],
        [{ last: 2 }, "action a"],
        [{ first: 1 }, "`initial`"],
        [{ boundary: () => true }, "`boundary`"],
        [{ properties: [] }, "`properties`"]
      ]
    ) {
      expect(() => continued(Checker.start(counters()), Checker.start(counters(change)))).toThrow(
        `checkpoint: ${place}`
      )
    }
    for (const [change, place] of [[{ amount: 2 }, "onRequest"], [{ faults: { crashes: 2 } }, "`faults`"]]) {
      expect(() => continued(Checker.startSystem(store()), Checker.startSystem(store(change)), 12))
        .toThrow(`checkpoint: ${place}`)
    }
  })

  it("is an assumption only if it has a sample of the calls", () => {
    const assumed = (last, states) =>
      continued(Checker.start(counters({ last })), Checker.start(counters({ last })), states).properties[0].assumptions
    expect(assumed(4, 60)).toBeUndefined()
    expect(assumed(27, 20_000)).toEqual(["the model has not changed since the checkpoint"])
  })
})

describe("a symmetry", () => {
  const seats = (users, { favourite = undefined, ...more } = {}) => ({
    name: "seats",
    initial: [{ joined: new Set(), owner: null }],
    symmetry: [users],
    actions: users.flatMap((user) => [
      {
        name: `join ${user}`,
        reads: ["joined"],
        step: ({ joined }) => [{ joined: new Set([...joined, user].toSorted()) }]
      },
      {
        name: `own ${user}`,
        reads: ["joined", "owner"],
        step: ({ joined, owner }) =>
          owner === null && joined.has(user) ? [{ owner: user }] : owner === favourite ? [{ owner: null }] : []
      }
    ]),
    properties: always(() => true),
    ...more
  })

  it("law: is refused whichever name a claim, a boundary or an action prefers", () => {
    for (const users of [["u1", "u2", "u3"], ["u1", "u2", "u3", "u4", "u5"]]) {
      for (const user of users) {
        const other = ({ owner }) => owner !== user
        for (const more of [{ properties: always(other) }, { boundary: other }, { favourite: user }]) {
          expect(() => Checker.check(seats(users, more), { symmetry: true }), user).toThrow(/differently/)
        }
      }
    }
    for (const at of [0, 1, 2]) {
      const properties = always(({ nodes }) => !nodes[at].up || nodes[at].state < 2)
      const model = store({ properties, symmetry: { classes: [["a", "b", "c"]] } })
      expect(() => Checker.checkSystem(model, { symmetry: true })).toThrow(/differently/)
    }
  })

  it("of names that no state has is reported", () => {
    const never = (symmetry) => Checker.check(seats(["u1", "u2"], { symmetry }), { symmetry: true }).neverHappened
    expect(never([["u1", "u2"], ["U1", "U2"]])).toEqual(["U1/U2 of the symmetry in a state"])
    expect(never([["u1", "u2"]])).toBeUndefined()
  })
})

it("a verdict names atomic durability if a node with a disk can crash", () => {
  const assumed = (more) => Checker.checkSystem(store(more)).properties[0].assumptions
  expect(assumed({ durability: "atomic" })).toEqual(["no crash interrupts a write (atomic durability)"])
  expect(assumed({})).toBeUndefined()
  expect(assumed({ durability: "atomic", faults: {} })).toBeUndefined()
})

describe("a surplus argument", () => {
  const [yes, no] = [() => true, () => false].map(Formula.state)
  const verdictOf = (formula) =>
    Checker.check(counters({ last: 1, fairness: [], properties: [{ name: "claim", kind: "ltl", formula }] }))
      .properties[0].verdict

  it("law: counts in a conjunction and in a disjunction", () => {
    for (const at of [0, 1, 2, 3]) {
      const [oneFalse, oneTrue] = [[yes, yes, yes, yes].with(at, no), [no, no, no, no].with(at, yes)]
      expect([Formula.and(...oneFalse), oneFalse.reduce(Formula.and)].map(verdictOf)).toEqual(["violated", "violated"])
      expect([Formula.or(...oneTrue), oneTrue.reduce(Formula.or)].map(verdictOf)).toEqual(["holds", "holds"])
    }
  })

  it("law: is refused elsewhere", () => {
    for (const name of ["state", "step", "not", "next", "always", "eventually"]) {
      expect(() => Reflect.get(Formula, name)(yes, no)).toThrow(`Formula.${name} takes one argument, but got 2`)
    }
    for (const name of ["implies", "until", "release"]) {
      expect(() => Reflect.get(Formula, name)(yes, yes, no)).toThrow(/takes two/)
    }
    for (const make of [Fairness.each, Fairness.together]) expect(() => make("weak", ["a"], ["b"])).toThrow(/takes two/)
    expect(() => Partition.between(["a"], ["b"], ["c"])).toThrow(/takes two/)
  })
})

describe("a field that the checker does not read", () => {
  it.each([[Map], [Set], [Uint8Array, 2], [Date, 0]])(
    "is refused on a built-in object (%#)",
    (Collection, argument) => {
      const step = ({ votes }) => [{ votes: Object.assign(new Collection(votes), { a: true }) }]
      const report = Checker.check({
        name: "votes",
        initial: [{ votes: new Collection(argument) }],
        actions: [{ name: "vote", reads: ["votes"], step }],
        properties: always(({ votes }) => votes.a !== true)
      })
      expect(report.properties[0].verdict).not.toBe("holds")
      expect(report.failure.reason).toContain(`a ${Collection.name} has the field "a"`)
    }
  )

  it.each(["within", "deadline", "before", "until"])("is refused as the bound `%s` of a claim", (bound) => {
    const properties = [{ name: "soon", kind: "eventually", holds: ({ a }) => a === 4, [bound]: 1 }]
    expect(() => Checker.check(counters({ properties }))).toThrow(`has the unknown field ${bound}`)
  })
})
