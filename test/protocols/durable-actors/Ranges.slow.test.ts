import * as Choice from "synod/core/Choice"
import { expect, it } from "vitest"
import * as Commits from "../../../src/protocols/durable-actors/Commits.js"
import * as Owner from "../../../src/protocols/durable-actors/Owner.js"
import * as Sessions from "../../../src/protocols/durable-actors/Sessions.js"
import { scaled } from "../../scale.js"

const config = { encode: (value) => value, decode: (value) => value }
const session = "p1"
const sequences = Array.from({ length: 24 }, (_, i) => i + 1)

/** The owner of a partition, whose steps reach the store one by one. It executes each call that it is delivered. */
class Partition {
  readonly rows = new Map()
  /** The calls whose steps are durable, in order. */
  readonly executed = []
  private delivered = []
  private readonly out = {
    send: (_, { sequence }) => expect(this.executed, "only a durable step is answered").toContain(sequence),
    setTimer: () => {},
    emit: ({ delivery }) => this.delivered.push(delivery)
  }
  owned

  restart() {
    const rows = [...this.rows].sort(([a], [b]) => a < b ? -1 : 1).map(([, row]) => row)
    this.owned = Owner.load(config, Commits.blank(0, 1, "loading"), rows, this.out)
  }

  receive(sequence, floor) {
    const call = { session, sequence, floor, after: 0, sentAt: 0, isRetry: true }
    this.owned = Owner.accept(config, this.owned, { from: "a", call }, this.out)
    for (const delivery of this.delivered.splice(0)) {
      const step = { ticket: 1, writes: [], sends: [], answer: { delivery, outcome: "done" } }
      this.owned = Owner.step(config, this.owned, step, this.out)
    }
  }

  release(floor, answered) {
    this.owned = Owner.release(config, this.owned, { session, floor, answered })
  }

  /** Writes the oldest steps. A batch may end after each of them. */
  commit(count) {
    const steps = []
    for (let rest = this.owned.queue; rest !== undefined; rest = rest.earlier) steps.unshift(rest.last)
    for (const { answer, writes } of steps.splice(0, count)) {
      if (answer !== undefined) {
        this.executed.push(answer.delivery.call.sequence)
        this.owned = Sessions.confirm(this.owned, answer.delivery.call, answer.outcome)
      }
      for (const row of writes) {
        if (row.value === undefined) this.rows.delete(`${row.table}/${row.key}`)
        else this.rows.set(`${row.table}/${row.key}`, row)
      }
    }
    this.owned = { ...this.owned, queue: steps.reduce((earlier, last) => ({ last, earlier }), undefined) }
  }
}

it("ranges of answered sends replace their receipts, and no restart between two writes loses or repeats a send", () => {
  for (let seed = 1; seed <= scaled(80, 300); seed++) {
    const choice = Choice.random(seed)
    const below = (bound) => choice.below(bound, "test")
    const partition = new Partition()
    const isDone = (sequence) => partition.executed.includes(sequence)
    const firstWaiting = () => sequences.find((sequence) => !isDone(sequence)) ?? 24
    // a report may be old, or come from a former owner of the sender, so it names any of the executed calls
    const floor = () => 1 + below(firstWaiting())
    const someRange = () => {
      const first = 1 + below(24)
      let last = first
      while (isDone(last + 1) && below(4) > 0) last++
      return isDone(first) ? [[first, last]] : []
    }
    const actions = [
      ...Array(3).fill(() => partition.receive(2 + below(23), floor())),
      () => partition.release(floor(), [...someRange(), ...someRange(), ...someRange()]),
      () => partition.commit(1 + below(4)),
      () => partition.commit(1 + below(4)),
      () => below(3) === 0 && partition.restart(),
      () => below(seed % 2 === 0 ? 12 : 1) === 0 && partition.receive(firstWaiting(), floor())
    ]
    partition.restart()
    for (let left = 300; left > 0; left--) actions[below(actions.length)]()
    for (const sequence of sequences) partition.receive(sequence, 1)
    partition.commit(Infinity)
    expect(partition.executed.toSorted((a, b) => a - b), `seed ${seed}`).toEqual(sequences)

    partition.release(1, [[2, 24]])
    partition.commit(Infinity)
    const left = [...partition.rows.keys()].filter((key) => !/^answers\/p1\/1$|floor/.test(key))
    expect(left.length, `seed ${seed}: ${left}`).toBeLessThanOrEqual(1)
    partition.release(25, undefined)
    partition.commit(Infinity)
    expect([...partition.rows.keys()], `seed ${seed}`).toEqual(["counters/floor/p1"])
  }
})

it("sends that come one after the other leave no receipt, and need no release", () => {
  const partition = new Partition()
  partition.restart()
  for (const sequence of [1, 1, 2, 1, 3]) {
    partition.receive(sequence, 1)
    partition.commit(Infinity)
    expect([...partition.rows.keys()]).toEqual(["counters/floor/p1"])
  }
  partition.restart()
  partition.receive(3, 1)
  partition.commit(Infinity)
  expect(partition.executed).toEqual([1, 2, 3])
})

it("ranges that touch or overlap become one, and those of a node are not stored", () => {
  const writes = []
  const { answered } = Sessions.compact(config, "1.a", Sessions.empty(1), [[9, 9], [2, 4], [5, 7], [3, 6]], writes)
  expect([answered, writes]).toEqual([[[2, 7], [9, 9]], []])
})
