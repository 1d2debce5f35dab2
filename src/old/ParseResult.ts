import * as SchemaIssue from "effect/SchemaIssue"

export { isSchemaError as isParseError, type SchemaError as ParseError } from "effect/Schema"
export type { Issue as ParseIssue } from "effect/SchemaIssue"
export { decodeUnknownResult as decodeUnknownEither } from "effect/SchemaParser"

export const TreeFormatter = { formatIssueSync: SchemaIssue.makeFormatterDefault() }

const standard = SchemaIssue.makeFormatterStandardSchemaV1()

/** These follow the name of a field. */
const wording: Readonly<Record<string, string>> = {
  "Missing key": "is missing",
  "Expected no excess property": "is unexpected"
}

export const ArrayFormatter = {
  formatIssueSync: (issue: SchemaIssue.Issue) =>
    standard(issue).issues.map(({ message, path = [] }) => ({
      message: wording[message] ?? message,
      path: path.map((part) => typeof part === "object" ? part.key : part)
    }))
}
