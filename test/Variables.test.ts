/** A node refuses unknown variables, so it must know those that the pages of this repository name. */
import { Effect } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { planOf } from "synod/cluster/internal/settings/plan"
import { names, variableOf, type Variables, variables } from "synod/cluster/internal/settings/settings"
import { expect, it, onTestFinished, vi } from "vitest"

const path = (name: string) => new URL(`../${name}`, import.meta.url)
const namedIn = (page: string) => readFileSync(path(page), "utf8").match(/SYNOD_\w+/g) ?? []
const plan = (given: Variables) => planOf({}, given, { freshName: "pod-1" })

it("a node ignores each other variable that Synod documents, and all those of the benchmarks", async () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  const pages = readdirSync(path("docs"), { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".md"))
  const others = ["README.md", "CONTRIBUTING.md", ...pages.map((name) => `docs/${name}`)]
    .flatMap(namedIn).filter((name) => !names.map(variableOf).includes(name))
  for (const name of [...others, ...namedIn("benchmarks/README.md")]) vi.stubEnv(name, "x")
  expect(plan(await Effect.runPromise(variables))).toEqual(plan({}))
})
