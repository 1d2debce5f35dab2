/** Divides `removed` and `renamed` of a type among its Schemas. */
import type { Described } from "../../../../network/codec/description/shape.js"
import { checkEdits, type Edits } from "../../../../network/codec/translation/edits.js"
import { prefixOf } from "./manifests.js"

/** `parts` has the Schemas by the names of their parts. Returns the edits of those that have any, or what is wrong. */
export const editsByPart = (
  { removed = [], renamed = {} }: Edits,
  parts: ReadonlyMap<string, Described>
): Readonly<Record<string, Edits>> | string => {
  const isPath = (path: unknown) => typeof path === "string"
  if (!Array.isArray(removed) || !removed.every(isPath) || Object.getPrototypeOf(renamed ?? 0) !== Object.prototype) {
    return checkEdits(parts.get("state")!, { removed, renamed }) ?? "`renamed` must be a plain object"
  }
  const present = removed.find((path) => parts.has(`message ${path}`))
  if (present !== undefined) return `${present} is declared as removed, and the type has it`
  const longestFirst = [...parts.keys()].sort((a, b) => prefixOf(b).length - prefixOf(a).length)
  const partOf = (path: string) => longestFirst.find((part) => path.startsWith(prefixOf(part)))
  const found: Record<string, Edits> = {}
  for (const part of longestFirst.toSorted()) {
    const within = (paths: ReadonlyArray<string>) => paths.filter((path) => partOf(path) === part).sort()
    const { length } = prefixOf(part)
    const edits = {
      removed: within(removed).map((path) => path.slice(length)),
      renamed: Object.fromEntries(within(Object.keys(renamed)).map((path) => [path.slice(length), renamed[path]!]))
    }
    if (edits.removed.length + Object.keys(edits.renamed).length === 0) continue
    const problem = checkEdits(parts.get(part)!, edits)
    if (problem !== undefined) return `${problem} (in its ${part})`
    found[part] = edits
  }
  return found
}
