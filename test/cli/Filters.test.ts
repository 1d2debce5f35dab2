/** The times that the filters of lists and repairs take. */
import * as Result from "effect/Result"
import { failureFilters } from "synod/cli/internal/actors/filters"
import { again } from "synod/cli/internal/actors/many"
import type { Input } from "synod/cli/internal/arguments/inputs"
import { endIn, startIn } from "synod/cli/internal/arguments/times"
import { expect, it } from "vitest"

const { since, until } = failureFilters

/** Returns the time that an option reads from a text, or its refusal. */
const read = (option: Input<number | undefined>, text: string): string => {
  const options = new Map([[option.described[0]!.name, [text]]])
  return Result.match(option.read({ options, words: [] }), {
    onFailure: ({ line }) => line,
    onSuccess: (millis) => new Date(millis!).toISOString()
  })
}

it("a time is an age, or has a zone", () => {
  const texts = ["2h", "90 minutes", "1970-01-01T02:00+01:00", "1970-01-01T02:00", "12", "yesterday"]
  for (const timeIn of [startIn, endIn]) {
    expect(texts.map((text) => timeIn(text, 7_200_005)))
      .toEqual([5, 1_800_005, 3_600_000, undefined, undefined, undefined])
  }
})

it("--since and --until of one day select that whole day", () => {
  expect(read(since, "2028-02-29")).toBe("2028-02-29T00:00:00.000Z")
  expect(read(until, "2028-02-29")).toBe("2028-02-29T23:59:59.999Z")
})

it("each option takes a time with microseconds, whose day differs from that in UTC", () => {
  for (const option of [since, until, again]) {
    expect(read(option, "2027-03-01T00:30:00.123456+01:00")).toBe("2027-02-28T23:30:00.123Z")
  }
})

it.each(["2027-02-30", "2027-02-29", "2027-13-01", "2027-04-31T09:00Z", "2027-01-04T25:00Z"])(
  "each option refuses %s, which does not exist",
  (text) => {
    for (const option of [since, until, again]) expect(read(option, text)).toContain(`got "${text}"`)
  }
)
