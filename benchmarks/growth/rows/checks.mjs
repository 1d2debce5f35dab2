import { Effect } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { Protocol } from "synod"
import {
  ActorCheck,
  Checker,
  Consistency,
  History,
  ModelScenario,
  Simulation,
  Specification,
  Workload
} from "synod/lab"
import { Account, Add, ask } from "../account.mjs"
import { newFolder, timedCommand } from "../places.mjs"
import { linear, numbersOf, timed } from "../row.mjs"

const lab = { through: "synod/lab" }

/** A register at a single node. */
const protocol = Protocol.make({
  name: "register",
  start: () => null,
  onMessage: (state) => state,
  onRequest: (state, id, request, out) => {
    out.reply(id, request._tag === "Read" ? state : null)
    return request._tag === "Read" ? state : request.value
  }
})
const workloadOf = (clients, requests) => Workload.register({ protocol, nodes: 1, clients, requests, faults: {} })

/** The events of clients that work in rounds: four put to a key at once, and four get its previous value. */
const eventsOf = (operations, keys) => {
  const latest = new Map()
  return Array.from(numbersOf(operations / 8)).flatMap((number, round) => {
    const key = `key ${number % keys}`
    const calls = Array.from({ length: 8 }, (_, process) =>
      process < 4
        ? { process, input: { _tag: "Put", key, value: `${round}.${process}` }, output: null }
        : { process, input: { _tag: "Get", key }, output: latest.get(key) ?? null })
    latest.set(key, `${round}.3`)
    return [
      ...calls.map(({ input, process }) => ({ type: "invoke", process, input })),
      ...calls.map(({ output, process }) => ({ type: "ok", process, output }))
    ]
  })
}

const lineOf = ({ input, output, process, type }) =>
  JSON.stringify({ type, process, f: input?._tag.toLowerCase(), key: input?.key, value: input?.value ?? output })

export const rows = [
  linear("states of a ready workload", lab, 2_000, function*(size) {
    const report = yield* timed(size, Effect.sync(() => Checker.checkSystem(workloadOf(4, 4), { maxStates: size })))
    assert.ok(report.failure === undefined && report.distinctStates >= size)
  }),
  linear("seeds of a ready workload", lab, 20, function*(size) {
    const scenario = ModelScenario.ofSystem(workloadOf(3, 4))
    const options = { faults: "none", duration: 5_000, calm: 5_000 }
    const summary = yield* timed(size, Effect.sync(() => Simulation.runSeeds(scenario, 1, size, options)))
    assert.ok(summary.failures.length === 0 && summary.operations >= size)
  }),
  linear("states of durable actors", lab, 100, function*(size) {
    const clientOf = (id) => [id, Effect.replicateEffect(ask(id, new Add()), 6)]
    const clients = Object.fromEntries(["ann", "bob", "cid", "dan"].map(clientOf))
    const options = { actors: [Account], clients, always: { "nothing fails": () => true }, maxStates: size }
    assert.ok((yield* timed(size, ActorCheck.run(options))).states >= size)
  }),
  ...["linearizable", "sequential", "causal"].map((level) =>
    linear(`operations of a ${level} history`, lab, 1_000, function*(size) {
      const history = History.fromEvents(eventsOf(size, 10))
      const { verdict } = yield* timed(
        size,
        Effect.sync(() => Consistency.check(level, Specification.keyValue(), history))
      )
      assert.match(verdict, /^(consistent|linearizable)$/)
    })
  ),
  linear("operations of a linearizable history", { through: "synod check-history" }, 8_000, function*(size) {
    const folder = newFolder()
    writeFileSync(join(folder, "history.jsonl"), eventsOf(size, 10).map(lineOf).join("\n"))
    assert.match(
      yield* timedCommand(size, folder, ["check-history", "history.jsonl", "--format", "synod", "--model", "kv"]),
      /\bconsistent/
    )
  })
]
