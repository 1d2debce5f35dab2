import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { bugs, planted } from "../../scripts/planted-bugs/bugs.mjs"

const textOf = (file: string) => readFileSync(new URL(`../../${file}`, import.meta.url), "utf8")

it.each(bugs)("the planted bug $name has its place in the source", (bug) => {
  expect(planted(textOf(bug.file), bug)).toContain(bug.name)
})

it.each(bugs.filter(({ test }) => test !== undefined))("the test of the planted bug $name exists", ({ test }) => {
  expect(textOf(test.file)).toContain(JSON.stringify(test.name))
})
