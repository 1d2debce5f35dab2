/** Explains in lines of text why a history is not linearizable. */
import { encode } from "../../core/Canonical.js"
import type { History, Operation, ProcessId } from "./History.js"
import type { Result } from "./Linearizability.js"
import type { Specification } from "./Specification.js"

/** Maximum number of operations that are listed. */
const mostListed = 24

/**
 * Names the operation that no order explains, and lists it among the latest operations on its object. Each has a bar
 * from its call to its return. Returns undefined unless the history is refuted.
 */
export const explain = <S, I, O>(
  { partition }: Specification<S, I, O>,
  { operations }: History<I, O>,
  result: Result,
  nameOf: (process: ProcessId) => string
): string | undefined => {
  if (result.verdict !== "inconsistent") return undefined
  const blocked = operations[result.blocked]!
  const related = operations.filter(({ call, input }) =>
    call < result.longestPrefix && partition?.(input) === result.partition
  )
  const listed = related.filter((operation, i) => operation === blocked || i >= related.length - mostListed)
  const columns = listed.flatMap((one) => one.outcome === "ok" ? [one.call, one.return] : [one.call])
    .sort((a, b) => a - b)
  const width = Math.max(...listed.map(({ process }) => nameOf(process).length))

  const rows = listed.map((operation) => {
    const mark = operation === blocked ? "  ! " : "    "
    return `${mark}${nameOf(operation.process).padEnd(width)} ${bar(operation, columns)} ${said(operation)}`
  })
  const hidden = related.length - listed.length
  return [
    `no order of the operations explains this one of ${nameOf(blocked.process)}: ${said(blocked)}`,
    ...hidden === 0 ? [] : [`    earlier operations that are not shown: ${hidden}`],
    ...rows
  ].join("\n")
}

const bar = <I, O>(operation: Operation<I, O>, columns: ReadonlyArray<number>): string => {
  const start = `${" ".repeat(columns.indexOf(operation.call))}[`
  if (operation.outcome !== "ok") return start.padEnd(columns.length, operation.outcome === "fail" ? " " : ".")
  return `${start.padEnd(columns.indexOf(operation.return), "-")}]`.padEnd(columns.length)
}

const said = <I, O>(operation: Operation<I, O>): string => {
  if (operation.outcome === "ok") return `${text(operation.input)} -> ${text(operation.output)}`
  return `${text(operation.input)} ${operation.outcome === "fail" ? "failed" : "has no answer"}`
}

/** Returns the text of a value. The `_tag` of a record comes first, as in traces. */
const text = (value: unknown): string => {
  if (typeof value !== "object" || value === null || !("_tag" in value)) return encode(value)
  const { _tag, ...rest } = value
  const fields = Object.entries(rest).map(([name, field]) => `${name}: ${text(field)}`)
  return fields.length === 0 ? String(_tag) : `${String(_tag)}{${fields.join(", ")}}`
}
