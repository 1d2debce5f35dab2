/** How names, options and failures travel over plain HTTP. The client imports this file too. */
import type { Failure, Payload } from "../rpc/group.js"

export const headerNames = {
  key: "idempotency-key",
  timeout: "synod-timeout",
  age: "synod-age",
  user: "synod-user",
  isTell: "synod-tell",
  order: "synod-order"
} as const

/** An answer can be any JSON, so only this header tells it from that of a proxy. */
export const gatewayHeader = "synod-gateway"

/** The answer of `/user` names the version of the protocol in this header. */
export const versionHeader = "synod-version"

/** The most subscriptions in one request to `/streams`. */
export const maxBundled = 1_024

const escape = "utf16,"

/**
 * Writes any text for a path or a header. Percent-encoding is not enough: URLs drop "." and "..", proxies decode "%2F",
 * and a long id would exceed the 16 KiB that Node.js allows a head. So other texts become UTF-16BE in base64url.
 */
export const escaped = (text: string): string => {
  if (/^[\w-][\w.-]*$/.test(text) && text !== "events") return text
  const bytes = text.replace(/[^]/g, (unit) => String.fromCharCode(unit.charCodeAt(0) >> 8, unit.charCodeAt(0) & 255))
  return escape + btoa(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")
}

/** `plain` reads a text without the escape. Throws for a malformed one. */
export const unescaped = (text: string, plain: (text: string) => string = String): string => {
  if (!text.startsWith(escape)) return plain(text)
  const bytes = atob(text.slice(escape.length).replaceAll("-", "+").replaceAll("_", "/"))
  if (bytes.length % 2 === 1) throw new RangeError("half a character")
  return bytes.replace(/[^]{2}/g, (pair) => String.fromCharCode(pair.charCodeAt(0) << 8 | pair.charCodeAt(1)))
}

/** Returns the path and the headers of the POST whose body is `call.json`. */
export const requestOf = (
  call: Payload<"Call">
): { readonly path: string; readonly headers: Record<string, string> } => {
  const headers: Record<string, string> = { "content-type": "application/json" }
  for (const [field, name] of Object.entries(headerNames)) {
    const value: unknown = Reflect.get(call, field)
    if (value !== undefined) headers[name] = typeof value === "string" ? escaped(value) : String(value)
  }
  return { path: `/${[call.type, call.id, call.tag].map(escaped).join("/")}`, headers }
}

export const bodyOf = (failure: Failure): string =>
  failure._tag === "Declared" ? `{"_tag":"Declared","failure":${failure.json}}` : JSON.stringify(failure)

/** Returns undefined for a body that no gateway has written, such as the page of a proxy. */
export const failureIn = (body: string): Failure | undefined => {
  try {
    const json = JSON.parse(body) as Failure // its tag is checked below
    if (json._tag === "Declared" && "failure" in json) {
      // writing the value again would turn 1e999 into null
      return {
        _tag: "Declared",
        json: /^{"_tag":"Declared","failure":(.*)}$/s.exec(body)?.[1] ?? JSON.stringify(json.failure)
      }
    }
    return ["GatewayRefused", "Refused", "StepFailed", "OutcomeUnknown"].includes(json._tag) ? json : undefined
  } catch {
    return undefined
  }
}
