/** The manifest of examples/agent. The example itself runs only on Effect 4, in Chat.e4.live.test.ts. */
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { edition } from "../../../scripts/effect4/manifest.mjs"

it("the project asks for the versions on which Synod is tested", () => {
  const [project, tested] = ["examples/agent", "effect4"].map((folder) =>
    JSON.parse(readFileSync(new URL(`../../../${folder}/package.json`, import.meta.url), "utf8"))
  )
  expect(project.engines).toEqual(edition.engines)
  for (const name of ["effect", "@effect/platform-node", "@effect/ai-openai-compat"]) {
    expect(project.dependencies[name]).toBe(`^${tested.devDependencies.effect}`)
  }
})
