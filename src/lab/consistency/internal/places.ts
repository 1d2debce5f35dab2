/** Where a violation is in its file. */
import type { Imported, Input } from "../importers/Source.js"
import type { Result } from "../Linearizability.js"
import type { Verdict } from "../Verdict.js"

/** Returns the keys and the lines of the operations that show a violation. */
export const placeOf = (
  result: Extract<Result | Verdict, { readonly verdict: "inconsistent" }>,
  { history, lines }: Imported
): { readonly keys: ReadonlyArray<string>; readonly lines: ReadonlyArray<number> } => {
  const ids = "violation" in result ? result.violation.operations : result.core?.operations ?? [result.blocked]
  const operations = ids.flatMap((id) => history.operations[id] ?? [])
  const onPath = "violation" in result ? result.violation.path.flatMap((edge) => "key" in edge ? [edge.key] : []) : []
  const keys = onPath.length > 0 ? onPath : operations.flatMap(({ input }) => keysOf(input))
  const events = operations.flatMap((each) => each.outcome === "ok" ? [each.call, each.return] : [each.call])
  return {
    keys: [...new Set(keys)].filter((key) => key !== ""),
    lines: [...new Set(events.flatMap((event) => lines[event] ?? []))].sort((a, b) => a - b)
  }
}

const keysOf = (input: Input): ReadonlyArray<string> =>
  input._tag === "Txn" ? input.steps.map(({ key }) => key) : "key" in input ? [input.key] : []
