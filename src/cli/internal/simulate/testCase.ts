/** Writes a recorded failure as a complete vitest test in one file. */
import * as Recording from "../../../lab/simulation/Recording.js"

/** What the test asserts: that the property still fails on exactly this run, or that it now holds on it. */
export type Expectation = "fails" | "holds"

/** Returns the text of the test. */
export const testCase = (recording: Recording.Recording, property: string, expectation: Expectation): string => {
  const name = `${recording.scenario}, seed ${recording.seed}: ${property} ${expectation}`
  const inline = Recording.encode(recording).replace(/[\\`$]/g, "\\$&")
  return `import { Scenarios } from "synod/catalogue"
import { Recording, Simulation } from "synod/lab"
import { expect, it } from "vitest"

const text = \`${inline}\`

it(${JSON.stringify(name)}, () => {
  const recording = Recording.decode(text)
  if (recording instanceof Error) throw recording
  const scenario = Scenarios.open(recording.scenario, recording.parameters)
  if (typeof scenario === "string") throw new Error(scenario)
  ${body[expectation](JSON.stringify(property))}
})
`
}

const body: { readonly [E in Expectation]: (property: string) => string } = {
  fails: (property) => `// throws TapeMismatch when the program asks for other choices than the tape holds
  const { traceHash, violations } = scenario.use((one) => Simulation.replay(one, recording))
  expect(violations.map((violation) => violation.property)).toContain(${property})
  expect(traceHash).toBe(recording.outcome.traceHash)`,
  holds: (
    property
  ) => `// the program has been fixed, so its choices may differ; a choice that no longer fits the tape is benign
  const { report } = scenario.use((one) => Simulation.bend(one, recording))
  expect(report.violations.map((violation) => violation.property)).not.toContain(${property})`
}
