/** The manifest of examples/agent. Chat.live.test.ts runs the example. */
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"

it("the project asks for the versions on which Synod is tested", () => {
  const [project, tested] = ["examples/agent", "."].map((folder) =>
    JSON.parse(readFileSync(new URL(`../../../${folder}/package.json`, import.meta.url), "utf8"))
  )
  expect(project.engines).toEqual(tested.engines)
  for (const name of ["effect", "@effect/platform-node", "@effect/ai-openai-compat"]) {
    expect(project.dependencies[name]).toBe(`^${tested.devDependencies.effect}`)
  }
})
