import { ColumnSurvey } from "synod/cli/internal/sort/cells"
import { checkFile } from "synod/lab/consistency/CheckFile"
import { described } from "synod/protocols/graph/Cells"
import { expect, it } from "vitest"

it("a guessed type of a column never rounds an integer", () => {
  const survey = new ColumnSurvey(",")
  for (const [line, cell] of ["9007199254740993", "9007199254740992", "1.5"].entries()) survey.add(cell, line + 2)
  expect(() => survey.keys(undefined)).toThrow(/line 2.*--type float64/)
  expect(survey.keys("float64").type).toBe("float64")
})

const surveyOf = (cells) => {
  const survey = new ColumnSurvey(",")
  for (const cell of cells) survey.add(cell, 2)
  return survey
}

it("missing numbers do not make a column a text, and long fractions are not rounded", () => {
  expect(surveyOf(["10", "NA", "9", "NA", "NA"]).keys(undefined).type).toBe("int64")
  expect(surveyOf(["0.30000000000000004", "1.50000000000000000000"]).keys(undefined).type).toBe("float64")
  expect(() => surveyOf(["1700000000.000000002"]).keys(undefined)).toThrow(/float64/)
})

it("a comment that has both directions does not describe a graph", () => {
  expect(described({}, "# converted from an undirected graph to a directed one")).toEqual({})
})

it("a client with a keyword for its name is not skipped like the nemesis", () => {
  const text = "{:process :w1, :type :invoke, :f :read, :value nil}\n{:process :w1, :type :ok, :f :read, :value 7}\n"
  expect(checkFile(text, { format: "jepsen-edn", model: "register" }).message).toMatch(/:process INT/)
})
