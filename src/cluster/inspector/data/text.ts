/** Numbers, times and the values of the application, as a person reads them. */

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 })
const rough = new Intl.NumberFormat("en", { maximumSignificantDigits: 2 })

export const number = (n: number): string => (n >= 10 ? whole : rough).format(n)

export const counted = (n: number, noun: string): string => `${number(n)} ${noun}${n === 1 ? "" : "s"}`

const units = [[172_800, 86_400, "days"], [7_200, 3_600, "h"], [120, 60, "min"], [1, 1, "s"]] as const

export const duration = (seconds: number): string => {
  const [, size, unit] = units.find(([from]) => seconds >= from) ?? [0, 0.001, "ms"]
  return `${number(seconds / size)} ${unit}`
}

/** Swedish has the order of ISO 8601. The zone is that of the browser. */
export const dateTime = (millis: number): string => new Date(millis).toLocaleString("sv")

export const timeOfDay = (millis: number): string => new Date(millis).toLocaleTimeString("sv")

/** Escapes, as JSON does, the characters that have no shape or that reorder their neighbours. */
export const visible = (text: string): string =>
  text.replaceAll(
    /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu,
    (found) => found.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join("")
  )

/** Quotes an id that could be taken for another one. */
export const idText = (id: string): string =>
  /^$|^["\s]|\s$|\s\s/.test(id) || visible(id) !== id ? visible(JSON.stringify(id)) : id

export interface Token {
  readonly kind: "key" | "string" | "literal" | "mark"
  readonly text: string
}

const maxIndent = 32

/** Lays out JSON. It does not parse it, because that would round large numbers and reorder keys. */
export const tokensOf = (json: string, isIndented: boolean): ReadonlyArray<Token> => {
  const parts = json.match(/"[^"\\]*(?:\\.[^"\\]*)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g) ?? []
  let depth = 0
  const gap = (change: number) => isIndented ? "\n".padEnd(1 + 2 * Math.min(maxIndent, depth += change)) : " "
  return parts.map((part, i): Token => {
    if (part === "{" || part === "[") return { kind: "mark", text: part + gap(1) }
    if (part === "}" || part === "]") return { kind: "mark", text: gap(-1) + part }
    if (part === "," || part === ":") return { kind: "mark", text: part + (part === "," ? gap(0) : " ") }
    if (!part.startsWith("\"")) return { kind: "literal", text: part }
    return { kind: parts[i + 1] === ":" ? "key" : "string", text: visible(part) }
  })
}

export const indented = (json: string): string => tokensOf(json, true).map(({ text }) => text).join("")
