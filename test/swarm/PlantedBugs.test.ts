import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { bugs, planted } from "../../scripts/planted-bugs/bugs.mjs"

it.each(bugs)("the planted bug $name has its place in the source", (bug) => {
  expect(planted(readFileSync(new URL(`../../${bug.file}`, import.meta.url), "utf8"), bug)).toContain(bug.name)
})
