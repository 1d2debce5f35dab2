/** The parser of the command line. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as FastCheck from "fast-check"
import * as Command from "synod/cli/internal/arguments/command"
import * as Inputs from "synod/cli/internal/arguments/inputs"
import { choice, integer } from "synod/cli/internal/arguments/options"

/** Returns what a command receives for these words, or the line that refuses them. */
const read = (...words: ReadonlyArray<string>) => {
  let seen: unknown
  const command = Command.make("try", "", {
    file: Inputs.argument("FILE"),
    others: Inputs.argument("OTHER").pipe(Inputs.repeated),
    count: integer("count", { min: -9, max: 9 }).pipe(Inputs.withDefault(1)),
    color: choice("color", ["red", "blue"]).pipe(Inputs.withDefault("red")),
    tags: Inputs.text("tag").pipe(Inputs.repeated),
    json: Inputs.boolean("json")
  }, (given) => Effect.sync(() => seen = given))
  const run = Result.flatMap(Command.sorted("try", command.described, words), command.read)
  if (Result.isFailure(run)) return run.failure.line
  Effect.runSync(run.success)
  return seen
}

const defaults = { others: [], count: 1, color: "red", tags: [], json: false }

it("options and arguments may be in any order", async () => {
  const groups = [["a"], ["--count", "-3"], ["--tag=x=y"], ["--tag", "--json"], ["--json"]]
  const expected = { ...defaults, file: "a", count: -3, json: true }
  await FastCheck.assert(
    FastCheck.property(FastCheck.shuffledSubarray(groups, { minLength: groups.length }), (order) => {
      const tags = order.flatMap((words) => words[0] === "--tag" ? ["--json"] : words[0] === "--tag=x=y" ? ["x=y"] : [])
      // a word after --json that means true or false is its value
      expect(read(...order.flat())).toEqual({ ...expected, tags })
    })
  )
})

it("a switch may have a value, and everything after -- is an argument", () => {
  expect(read("-", "--json", "false", "--", "--json", "--")).toEqual({
    ...defaults,
    file: "-",
    others: ["--json", "--"]
  })
  expect(read("a", "--JSON=yes")).toEqual({ ...defaults, file: "a", json: true })
})

it("describes an error in one line", () => {
  expect(read()).toBe("FILE is missing")
  expect(read("a", "--count")).toBe("--count needs a value")
  expect(read("a", "--count", "1", "--count", "2")).toBe("--count is given 2 times")
  expect(read("a", "--count", "10")).toBe("--count must be an integer from -9 to 9, got \"10\"")
  expect(read("a", "--json=maybe")).toBe("--json takes true or false, got \"maybe\"")
  expect(read("a", "--colour", "red")).toBe("try has no option --colour; did you mean --color?")
})
