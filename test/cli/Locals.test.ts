/** The build shortens the local variables of the command line. */
import { buildSync } from "esbuild"
import { runInNewContext } from "node:vm"
import { expect, it } from "vitest"
import { withShortLocals } from "../../scripts/package/locals.mjs"

it.each([
  ["shorthands", `(({ local, other = "李😀", ...rest }) => ({ local, other, rest }))({ local: 1, more: 2 })`],
  ["properties", `((local) => [{ local: 1, [local]: 2 }, { local }.local, { x: 3 }[local]])("x")`],
  ["short names", `((local, a) => [local, a])(1, 2)`],
  ["hidden names", `[((local, Math, outer) => [local, Math, outer])(1, 2, 3), Math.PI, outer]`],
  ["names of functions", `((local, one = () => {}) => { const Two = class {}; return [local, one.name, Two.name] })(1)`]
])("a bundle with short locals keeps its %s", (_, expression) => {
  const stdin = { contents: `let outer = 4; JSON.stringify(${expression})` }
  const [{ text }] = buildSync({ stdin, bundle: true, format: "esm", charset: "utf8", write: false }).outputFiles
  const short = withShortLocals(text)
  expect(short).not.toBe(text)
  expect(runInNewContext(short)).toBe(runInNewContext(text))
})
