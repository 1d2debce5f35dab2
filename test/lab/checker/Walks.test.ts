/** Random runs find what lies too deep for the exhaustive search, and report only runs of the model. */
import { ActionModel, Checker, Fairness, NetworkModel, SystemModel, SystemTrace, Walks } from "synod/lab"
import { expect, it } from "vitest"
import { outbox, paxos, poll } from "../simulation/textbook.js"

const walked = (model, walks = 300, seed = 1) =>
  Walks.run("actions" in model ? Checker.start(model) : Checker.startSystem(model), { walks, seed })

/** Each digit of the code must be right, and a wrong one begins again. A uniform walk needs 4^12 attempts. */
const safe = (more = {}) =>
  ActionModel.make({
    name: "safe",
    initial: [{ right: 0 }],
    actions: [0, 1, 2, 3].map((digit) => ({
      name: `press(${digit})`,
      reads: ["right"],
      step: ({ right }) => [{ right: digit === right * 7 % 4 ? right + 1 : 0 }]
    })),
    properties: [{ name: "closed", kind: "always", holds: ({ right }) => right < 12 }],
    ...more
  })

it("the steps towards a deep violation add up, and its run is shortened", () => {
  const [{ trace, verdict }] = walked(safe()).properties
  expect([verdict, trace.length - 1]).toEqual(["violated", 12])
})

it("equal seeds give equal reports, also if the walks are interrupted", () => {
  const whole = walked(safe()).walks
  const walking = Walks.start(Checker.start(safe()), 1)
  for (let walks = 1; walks <= 300; walks++) walking.run({ walks })
  expect(walking.run({ walks: 300 })).toEqual(whole)
  expect(walked(safe(), 300, 2).walks.steps).not.toBe(whole.steps)
})

it("a run does not go on outside the boundary, and a claim without a violation is unknown", () => {
  expect(walked(safe({ boundary: ({ right }) => right < 5 })).properties).toMatchObject([{ verdict: "unknown" }])
})

it("a function that throws fails the check, with the run that leads there", () => {
  const actions = [{
    name: "add",
    reads: ["right"],
    step: ({ right }) => [{ right: right < 9 ? right + 1 : right.a.b }]
  }]
  const { failure } = walked(safe({ actions }))
  expect([failure.cause.name, failure.trace.at(-1).state]).toEqual(["TypeError", { right: 9 }])
})

it.each(Object.entries({ outbox, paxos, poll }))(
  "finds the bug of %s in a run that the model allows, and none without it",
  (_, make) => {
    const model = make("buggy")
    const { loop, trace, verdict } = walked(model, 1_000).properties[0]
    expect(verdict).toBe("violated")
    expect(SystemTrace.make(model, { steps: trace, loop }).steps).toHaveLength(trace.length)
    expect(walked(make("correct"), 100).walks.isFailed).toBe(false)
  }
)

it("a run that is stuck violates a claim only if it is fair", () => {
  const model = (fairness) =>
    SystemModel.make({
      name: "idle",
      nodes: ["a"],
      protocol: { name: "idle", start: () => 0, onMessage: (state) => state },
      network: NetworkModel.unordered(),
      faults: { crashes: 2, restarts: 1 },
      history: SystemModel.noHistory,
      fairness: { ...Fairness.ofSystems, ...fairness },
      properties: [{ name: "runs", kind: "infinitelyOften", holds: ({ nodes }) => nodes[0].up }]
    })
  expect(walked(model({})).properties).toMatchObject([{ verdict: "violated", loop: 1 }])
  expect(walked(model({ restarts: "weak" })).properties).toMatchObject([{ verdict: "violated", loop: 3 }])
})
