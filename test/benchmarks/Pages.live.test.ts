/** The measurement of all pages. */
import { execFileSync } from "node:child_process"
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { ownVersion } from "../../benchmarks/harness/Checkout.js"
import { choosePublished } from "../../benchmarks/harness/Choice.js"
import { temporaryFolder } from "../../benchmarks/harness/Machine.js"
import { chartFile, pages } from "../../benchmarks/harness/page/pages.js"
import { headline } from "../../benchmarks/headline.js"

it("the version changes with the source, and not with the files that a measurement writes", () => {
  const cwd = temporaryFolder("checkout")
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const git = (...args: Array<string>) =>
    execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@example.com", ...args], {
      cwd,
      env: { PATH: process.env["PATH"] }
    })
  const after = (file: string): string => {
    mkdirSync(dirname(join(cwd, file)), { recursive: true })
    writeFileSync(join(cwd, file), `{"version":"1.0"}`)
    git("add", file)
    git("commit", "-m", file)
    return ownVersion(cwd)
  }
  git("init", "--quiet")
  const first = after("package.json")
  for (const file of [...pages, chartFile, "benchmarks/results/actor.json"]) expect(after(file)).toBe(first)
  expect(after("src/index.ts")).not.toBe(first)
})

it("the pages measure each case once, with all that the overview shows", () => {
  const measured = choosePublished({ suites: ["pages"], against: [], cases: [] })
    .flatMap(({ group, suite }) => group.implementations.map(({ name }) => `${suite.name}/${group.name}/${name}`))
  expect(measured).toEqual([...new Set(measured)])
  const needed = headline.flatMap(({ cases, others, ours, suite }) =>
    cases.flatMap(({ group }) => [ours, ...others].map((name) => `${suite}/${group}/${name}`))
  )
  expect(needed.filter((name) => !measured.includes(name))).toEqual([])
})
