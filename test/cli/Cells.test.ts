import { ColumnSurvey } from "synod/cli/internal/sort/cells"
import { expect, it } from "vitest"

it("a guessed type of a column never rounds an integer", () => {
  const survey = new ColumnSurvey(",")
  for (const [line, cell] of ["9007199254740993", "9007199254740992", "1.5"].entries()) survey.add(cell, line + 2)
  expect(() => survey.keys(undefined)).toThrow(/line 2.*--type float64/)
  expect(survey.keys("float64").type).toBe("float64")
})
