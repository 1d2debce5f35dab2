/** What a step costs, in counts. */
import { Effect } from "effect"
import { DurableActors } from "synod"
import { part, unescaped } from "synod/durable/actors/internal/rows/rowKeys"
import { expect, it } from "vitest"
import { Account, ask, Balance, Deposit, tell, Transfer } from "./bank.js"
import { range, story, together } from "./stage.js"

const commits = []
const wrap = (store) => ({
  ...store,
  commit: (batches) => Effect.andThen(Effect.sync(() => commits.push(batches)), Effect.delay(store.commit(batches), 20))
})

story("a send that has arrived leaves no receipt and no lane", function*({ host }) {
  const node = yield* host("a", [Account])
  yield* node.run(tell(Account, "ann", new Deposit({ amount: 9 })))
  commits.length = 0
  for (const to of "bcdbcd") yield* Effect.delay(node.run(ask(Account, "ann", new Transfer({ to, amount: 1 }))), 100)
  yield* Effect.sleep(1_000)
  expect(yield* node.run(ask(Account, "b", new Balance()))).toBe(2)
  const writes = commits.flat().flatMap((batch) => batch.writes)
  expect(writes.filter(({ key, table }) => table === "answers" && key.startsWith("p"))).toEqual([])
  const { env } = yield* node.run(DurableActors.DurableActors)
  expect([...env.driver.state.lanes].filter(([, { source }]) => source >= 0)).toEqual([])
}, { wrap })

story("a step does not wait for the commit of another partition", function*({ host }) {
  const node = yield* host("a", [Account])
  const deposit = (id) => node.run(tell(Account, id, new Deposit({ amount: 1 })))
  yield* Effect.andThen(together(["ann", "bob"], deposit), Effect.sleep(2_150))
  commits.length = 0
  for (const id of ["ann", "bob"]) yield* Effect.andThen(Effect.forkChild(deposit(id)), Effect.sleep(5))
  expect(commits).toHaveLength(2)
}, { wrap, partitions: 16 })

it("a part of a key keeps only printable characters other than % and /", () => {
  const all = range(300).map((code) => String.fromCharCode(code))
  expect(all.filter((one) => part(one) === one)).toEqual(all.filter((one) => /[ -~]/.test(one) && !"%/".includes(one)))
  expect(all.map((one) => unescaped(part(`a${one}`)).slice(1))).toEqual(all)
})

story("a second commit gathers the steps of busy turns, and does not wait for all", function*({ host }) {
  const node = yield* host("a", [Account])
  const { env: { tasks }, hosting } = yield* node.run(DurableActors.DurableActors)
  const step = (partition) => hosting.partitions.get(partition).epoch.step({})
  const inTurns = (partition) => partition < 16 && (tasks.soon(() => inTurns(partition + 1)), step(partition))
  yield* Effect.sleep(2_150)
  commits.length = 0
  yield* Effect.andThen(node.run(Effect.sync(() => step(0))), Effect.sleep(5))
  yield* Effect.andThen(node.run(Effect.sync(() => inTurns(1))), Effect.sleep(10))
  expect(commits[1].length).toBeGreaterThan(3)
  expect(commits[1].length).toBeLessThan(15)
}, { wrap, partitions: 16 })

/** The calls of the published benchmarks, one at a time. A change of these counts needs a new measurement. */
for (
  const [name, call, expected] of [
    ["a read", () => ask(Account, "ann", new Balance()), { commits: 1 }],
    ["a deposit", () => tell(Account, "ann", new Deposit({ amount: 1 })), { commits: 1, actors: 1, answers: 2 }],
    ["a keyed transfer", (i) => ask(Account, "ann", new Transfer({ to: "bob", amount: 1 }), { key: `k${i}` }), {
      commits: 2,
      actors: 2,
      counters: 2,
      expiry: 1,
      keys: 1,
      outbox: 2
    }]
  ]
) {
  story(`${name} takes a known number of commits, and of rows in each table`, function*({ host }) {
    const node = yield* host("a", [Account])
    yield* together(["ann", "bob"], (id) => node.run(tell(Account, id, new Deposit({ amount: 1_000 }))))
    yield* Effect.andThen(node.run(call("first")), Effect.sleep(3_000))
    commits.length = 0
    for (const i of range(100)) yield* Effect.andThen(node.run(call(i)), Effect.sleep(100))
    const counts = { commits: commits.length }
    for (const { table } of commits.flat().flatMap(({ writes }) => writes)) counts[table] = (counts[table] ?? 0) + 1
    const perCall = Object.entries(counts).map(([what, count]) => [what, Math.round(count / 100)])
    expect(Object.fromEntries(perCall.filter(([, count]) => count > 0))).toEqual(expected)
  }, { wrap })
}
