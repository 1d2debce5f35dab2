/** The entries of Jepsen's histories in JSON, as those of EDN. JSON has strings where EDN has keywords. */
import type { EdnMap } from "../importers/edn.js"
import { excerpt, ImportError, type Poll } from "../importers/Source.js"
import { type Edn, MapForm } from "./edn.js"
import { forEachObject, Inexact, parseJson } from "./json.js"
import { isValue } from "./values.js"

export const forEachJsonEntry = (text: string, poll: Poll, visit: (entry: EdnMap) => void): void =>
  forEachObject(text, poll, (source, line) => {
    const parsed = parseJson(source)
    if (typeof parsed !== "object" || parsed === null) throw new ImportError(line, "one JSON object", excerpt(source))
    const fields = new Map<string, unknown>(Object.entries(parsed))
    const get = (name: string): Edn | undefined => {
      const field = fields.get(name)
      if (field === undefined) return undefined
      if (typeof field !== "string") return name === "value" ? withSteps(formOf(field, 0)) : formOf(field, 0)
      // only the nemesis is no client
      if (name === "process") {
        return /^:?nemesis$/.test(field)
          ? keyword(field)
          : /^\d+$/.test(field)
          ? Number(field)
          : field
      }
      return name === "type" || name === "f" ? keyword(field) : field
    }
    const withSteps = (value: Edn): Edn =>
      Array.isArray(value) && /^:?(?:txn)?$/.test(String(fields.get("f") ?? ""))
        ? value.map((step) =>
          Array.isArray(step) && typeof step[0] === "string" ? step.with(0, keyword(step[0])) : step
        )
        : value
    visit({ line, source, get })
  })

const keyword = (text: string): Edn => ({ keyword: text.replace(/^:/, "") })

/** No workload has values that are nested deeper. */
const maxDepth = 8

const formOf = (value: unknown, depth: number): Edn => {
  if (isValue(value)) return value
  if (value instanceof Inexact || depth > maxDepth || typeof value !== "object") return { text: "" }
  if (Array.isArray(value)) return value.map((item) => formOf(item, depth + 1))
  const forms = Object.entries(value).flatMap(([name, field]) => [keyword(name), formOf(field, depth + 1)])
  return new MapForm(1, "", 0, 0, forms)
}
