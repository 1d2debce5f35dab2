/** No test is left out: each file is in one tier, and `.ci/run full` runs each tier. */
import { describe, expect, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import fs from "node:fs"
import path from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"

const root = fileURLToPath(new URL("..", import.meta.url))
const read = (name: string) => fs.readFileSync(path.join(root, name), "utf8")
const { scripts }: { readonly scripts: { readonly [name: string]: string } } = JSON.parse(read("package.json"))

const tiers = ["test", "test:slow", "test:live"]
const projectsOf = (tier: string) => [...scripts[tier]!.matchAll(/--project (\w+)/g)].map(([, project]) => project)

/** Files that are named like tests, and files in `test` that declare a suite when they are loaded. */
const testFiles = ["test", "src", "benchmarks", "examples"]
  .flatMap((top) =>
    fs.readdirSync(path.join(root, top), { recursive: true, encoding: "utf8" }).map((name) => path.join(top, name))
  )
  .filter((name) => !name.includes("node_modules"))
  .filter((name) => !/^test.types..*\.tst\.ts$/.test(name)) // tstyche runs these
  .filter((name) =>
    /\.(test|spec)\.[cm]?[jt]sx?$/.test(name) || (/^test.*\.ts$/.test(name) && /^(describe|it)[.(]/m.test(read(name)))
  )

describe("the tiers", () => {
  it("have each test file exactly once", async () => {
    const list = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"]
    const { stdout } = await promisify(execFile)(process.execPath, list, { cwd: root })
    const listed: ReadonlyArray<{ readonly file: string; readonly projectName: string }> = JSON.parse(stdout)
    const run = tiers.flatMap(projectsOf).flatMap((project) =>
      listed.filter(({ projectName }) => projectName === project).map(({ file }) => path.relative(root, file))
    )
    expect(run.toSorted()).toEqual(testFiles.toSorted())
  })

  it("are all in the plan of .ci/run", () => {
    const plan = read(".ci/run")
    expect(plan).toMatch(/^stage "quick" timed npm test --$/m)
    for (const tier of ["slow", "live"]) expect(plan).toContain(`stage "${tier}" suite npm run test:${tier} --\n`)
  })

  // vitest ignores a name that matches no file, if another one matches
  it("have the files that the gate names", () => {
    const named = read(".ci/run").match(/\btest\/\S+\.test\.ts/g)!
    expect(named.filter((name) => testFiles.includes(path.normalize(name)))).toEqual(named)
  })
})
