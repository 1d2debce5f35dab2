/** The real runtime refutes no `holds`: each ending that it reaches is one that a complete check has seen. */
import { expect, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { ActorCheck } from "synod/lab"
import { fromEnvironment, replayLine } from "synod/lab/testing/Vitest"
import { Move } from "../../../src/lab/applications/internal/rules/Move.js"
import { rules } from "../../../src/lab/applications/internal/rules/rules.js"
import { Times } from "../../../src/lab/applications/internal/times/Times.js"
import { scaled, sized } from "../../scale.js"
import { realEnding } from "./endings.js"
import { applicationOfPlan, endingOf } from "./generator.js"
import { mixedPlanOf } from "./mixedPlans.js"
import { accepting } from "./toys.js"

const realRuns = 5

/** The check gets no list of times. Runs with faults are the subject of `Inclusion.slow.test.ts`. */
const examine = async (seed: number) => {
  const application = applicationOfPlan(mixedPlanOf(seed))
  const seen = new Set<string>()
  const atEnd = { noted: (view) => seen.add(endingOf(application, view)).size > 0 }
  const report = await Effect.runPromise(
    ActorCheck.run(accepting({ ...application, atEnd, maxFaults: 0, maxStates: 20_000 }))
  )
  const missing = new Set<string>()
  for (let run = 0; run < realRuns && report.verdict === "holds"; run++) {
    const ending = await Effect.runPromise(realEnding(application, "lone", 101 * seed + run))
    if (!seen.has(ending)) missing.add(ending)
  }
  return { report, missing: [...missing] }
}

it("generated applications refute no holds", { timeout: 0 }, async ({ annotate, task }) => {
  const { from, seeds } = fromEnvironment({ from: 1, seeds: scaled(8, 200) })
  const unknown = new Array<string>()
  for (let seed = from; seed < from + seeds; seed++) {
    const { missing, report } = await examine(seed)
    const text = `${report.text}\nreplay: ${replayLine(seed, task.file.name, task.name)}`
    expect.soft([report.verdict === "violated", missing], text).toEqual([false, []])
    if (report.verdict === "unknown") unknown.push(`${seed}: ${report.unexplored[0]}`)
    await new Promise(setImmediate) // the test runner must hear from its worker
  }
  await annotate(`${unknown.length} of ${seeds} are unknown`)
  expect(unknown.length, unknown.join("\n")).toBeLessThan(seeds / 10)
})

const forgetting = (kind: string) => () => {
  const { set } = Move.prototype
  return vi.spyOn(Move.prototype, "set").mockImplementation(function(own, name, value) {
    set.call(this, own, name, own === kind ? undefined : value)
  })
}

/** Each fault has the first seed that finds it. A soak searches from the start. */
const planted = {
  "a window between equal behaviours is missed": [10, () => vi.spyOn(Times.prototype, "study").mockReturnValue()],
  "a stored time leads to no later boundary": [10, forgetting("stamps")],
  "a query is a snapshot": [34, forgetting("reads")],
  "no operator retries": [17, () => vi.spyOn(rules, "letters").mockImplementation((move) => move.end("impossible"))],
  "a retry forgets the keys of its calls": [27, () => {
    const { letters } = rules
    return vi.spyOn(rules, "letters").mockImplementation((move, name, { actor, all }) =>
      letters(move, name, { actor, all: all.map((one) => ({ ...one, identity: undefined })) })
    )
  }]
} as const

it.for(Object.keys(planted))(
  "the generator finds a planted fault: %s",
  { timeout: 0 },
  async (name, context) => {
    const [first, plant] = planted[name]
    const spy = plant()
    context.onTestFinished(() => spy.mockRestore())
    for (let seed = sized(first, 1); seed < first + 200; seed++) {
      if ((await examine(seed)).missing.length > 0) return void await context.annotate(`seed ${seed}`)
      await new Promise(setImmediate)
    }
    expect.fail("no generated application refutes the faulty check")
  }
)
