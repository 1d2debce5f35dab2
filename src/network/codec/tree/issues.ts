/** @internal */
import * as SchemaIssue from "effect/SchemaIssue"

const standard = SchemaIssue.makeFormatterStandardSchemaV1()

/** These follow the name of a field. */
const wording: Readonly<Record<string, string>> = {
  "Missing key": "is missing",
  "Expected no excess property": "is unexpected"
}

/** Lists what a Schema has refused, each with the path of its field. */
export const listIssues = (issue: SchemaIssue.Issue) =>
  standard(issue).issues.map(({ message, path = [] }) => ({
    message: wording[message] ?? message,
    path: path.map((part) => typeof part === "object" ? part.key : part)
  }))
