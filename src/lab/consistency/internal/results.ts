/** The results that operations can have at all. Another result is a mistake of the file, and not of the system. */
import type { Input } from "../importers/Source.js"
import { parseJson } from "./json.js"
import type { Value } from "./values.js"
import { membersOf } from "./wholeSet.js"

/** Returns a description of the possible results, or undefined if `output` is one of them. */
export const expectedResult = (model: string, input: Input, output: Value): string | undefined => {
  const [isNull, isBoolean, isInteger] = [output === null, typeof output === "boolean", Number.isInteger(output)]
  const unless = (isValid: boolean, results: string) =>
    isValid ? undefined : `${results} as the result of ${input._tag.toLowerCase()}`
  switch (input._tag) {
    case "Write":
    case "Put":
    case "Enqueue":
    case "Push":
    case "Insert":
      return unless(isNull, "null or the same value")
    case "Append":
      return model === "log"
        ? unless(isNull || isInteger, "null or an index")
        : unless(isNull, "null or the same value")
    case "Cas":
    case "Contains":
      return unless(isBoolean, "true or false")
    case "Delete":
    case "Add":
    case "Remove":
    case "Release":
      return unless(isNull || isBoolean, "true, false or null")
    case "Acquire":
      return model === "fenced-lock"
        ? unless(output === false || isInteger, "a token or false")
        : unless(isBoolean, "true or false")
    case "Increment":
    case "Take":
      return unless(isNull || isInteger, "an integer or null")
    case "Count":
    case "Length":
      return unless(isInteger, "an integer")
    case "Entries":
      return unless(typeof output === "string" && Array.isArray(parseJson(output)), "a list")
    case "Members":
      return unless(membersOf(output) !== undefined, "a list of distinct values")
    default:
      return undefined
  }
}
