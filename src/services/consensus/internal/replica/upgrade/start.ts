/**
 * What a replica does about an edit of its Schemas when it starts.
 *
 * @internal
 */
import type { Machine } from "../machine.js"
import { parse, partOf } from "./descriptions.js"
import { uncoveredEdits } from "./edits.js"
import type { Layout } from "./layout.js"

/**
 * Returns the warnings about edits that need a new version and have none. A release whose `apply` returns no new value is
 * correct without one, so it starts.
 */
export const unversionedEdits = <S, C, R>(
  { version = 1 }: Machine<S, C, R>,
  { previous, text }: Pick<Layout, "previous" | "text">,
  inForce: number | undefined,
  isSigned: boolean
): ReadonlyArray<string> => {
  if (previous === undefined || version !== inForce) return []
  const [old, next] = [parse(previous), parse(text)]
  const parts = [["result", old.result, next.result], ["state", partOf(old, version), partOf(next, version)]] as const
  return parts.flatMap(([part, before, after]) =>
    before === null || after === null || before === after
      ? []
      : uncoveredEdits(part, before, after, isSigned)
        .map(({ message }) => `${part}: ${message}`)
  )
}
