/** A search with little memory: the same states and verdicts, and traces that are runs of the model. */
import { expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { peterson } from "synod/lab/catalogue/published/Peterson"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import type { Options } from "synod/lab/checker/Checker"
import { check, checkSystem, start } from "synod/lab/checker/Checker"
import * as ActionModel from "synod/lab/model/ActionModel"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import { property } from "../../properties.js"

type Place = { readonly at: number }

const places = 30

const anyEdges = FastCheck.array(FastCheck.array(FastCheck.nat(places - 1), { maxLength: 4 }), {
  minLength: places,
  maxLength: places
})

const model = (edges: ReadonlyArray<ReadonlyArray<number>>, wall: number) =>
  ActionModel.make<Place>({
    name: "places",
    initial: [{ at: 0 }, { at: 1 }],
    actions: [{ name: "go", reads: ["at"], step: ({ at }) => edges[at]!.map((to) => ({ at: to })) }],
    properties: [
      { name: "never 7", kind: "always", holds: ({ at }) => at !== 7 },
      { name: "meets 9", kind: "sometimes", holds: ({ at }) => at === 9 },
      { name: "no leap to 5", kind: "alwaysStep", holds: ({ after, before }) => after.at !== 5 || before.at > 5 },
      { name: "ends at 3", kind: "noDeadlock", done: ({ at }) => at === 3 }
    ],
    boundary: ({ at }) => at < wall
  })

property("law: a lean search reaches the states and verdicts of a complete one", [
  anyEdges,
  FastCheck.integer({ min: 2, max: places })
], ([edges, wall]) => {
  const verdicts = (options: Options) => {
    const { complete, distinctStates, generatedStates, properties } = check(model(edges, wall), options)
    for (const { trace = [] } of properties) {
      for (const [i, { state }] of trace.entries()) {
        if (i === 0) expect(state.at).toBeLessThan(2)
        else expect(edges[trace[i - 1]!.state.at]).toContain(state.at)
      }
    }
    return { complete, distinctStates, generatedStates, verdicts: properties.map(({ verdict }) => verdict) }
  }
  expect(verdicts({ lean: true })).toEqual(verdicts({}))
})

it("a lean search uses less memory per state, and can be continued after a limit", () => {
  const system = singleDecreePaxos({ servers: 3, clients: 2, network: NetworkModel.unordered() })
  const whole = checkSystem(system)
  const lean = checkSystem(system, { lean: true })
  expect(lean).toMatchObject({ distinctStates: whole.distinctStates, generatedStates: whole.generatedStates })
  expect(lean.bytesPerState).toBeLessThan(whole.bytesPerState)
  const parts = start(model(Array.from({ length: places }, (_, at) => [(at + 1) % places]), places), { lean: true })
  for (let most = 4; parts.run({ maxStates: most }).end === "states";) most += 4
  const [never] = parts.run().properties
  expect(never!.trace!.map(({ state }) => state.at)).toEqual([1, 2, 3, 4, 5, 6, 7])
})

it("a lean search refuses properties and options that need more than fingerprints", () => {
  expect(() => check(peterson(), { lean: true })).toThrow("needs every step for claims about whole runs")
  expect(() => check(model([], 2), { lean: true, exact: true })).toThrow("keeps whole states")
  expect(() => check(model([], 2), { lean: true, maxDepth: 9 })).toThrow("no limit of depth")
})
