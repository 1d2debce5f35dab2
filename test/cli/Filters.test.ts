import { timeIn } from "synod/cli/internal/actors/filters"
import { expect, it } from "vitest"

it("a time is an age, or has a zone", () => {
  const texts = ["2h", "1970-01-02", "1970-01-01T02:00+01:00", "1970-01-01T02:00", "12", "yesterday"]
  expect(texts.map((text) => timeIn(text, 7_200_005)))
    .toEqual([5, 86_400_000, 3_600_000, undefined, undefined, undefined])
})
