/** Valid writes with one slip of their client. A member must refuse each one, and never ignore the slip. */
import * as Effect from "effect/Effect"
import type * as HttpClient from "effect/http/HttpClient"
import * as Request from "effect/http/HttpClientRequest"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"

export const refused = "http: a wrong request is refused"

interface Write {
  readonly method: "POST" | "PUT"
  readonly path: string
  readonly body: string
  readonly headers?: { readonly [name: string]: string }
}

const writesOf = (key: string, value: string): ReadonlyArray<Write> => {
  const [path, put] = [`/kv/${encodeURIComponent(key)}`, { _tag: "Put", key, value }]
  return [
    { method: "PUT", path, body: value },
    { method: "PUT", path: `${path}/bytes`, body: value },
    { method: "POST", path: `${path}/cas`, body: JSON.stringify({ expected: null, value }) },
    { method: "POST", path: "/txn", body: JSON.stringify({ success: [put] }) },
    { method: "POST", path: "/batch", body: JSON.stringify({ operations: [put] }) }
  ]
}

const inPath = (change: (path: string) => string) => (write: Write) => ({ ...write, path: change(write.path) })

const withHeader = (name: string, value: string) => (write: Write) => ({ ...write, headers: { [name]: value } })

const inJson = (change: (body: string) => string) => (write: Write) =>
  write.method === "POST" ? { ...write, body: change(write.body) } : write

/** A slip that does not apply to a write leaves it as it is. */
const slips: ReadonlyArray<(write: Write) => Write> = [
  inPath((path) => `${path}?ttl=7`),
  inPath((path) => `${path}?timeout=soon`),
  inPath((path) => `${path}?timeout=%E0`),
  inPath((path) => `${path}/more/parts`),
  inPath((path) => `${path}%E0`),
  withHeader("if-match", "\"7\""),
  withHeader("content-range", "bytes 0-1/9"),
  withHeader("content-encoding", "gzip"),
  (write) => write.method === "PUT" ? { ...write, body: write.body.padEnd(1_000) } : { ...write, method: "PUT" },
  inJson((body) => body.slice(0, -1)),
  inJson((body) => body.replace("\"value\":", "\"leese\":7,$&")),
  inJson((body) => body.replace("\"value\":", "\"value\":\"first\",$&")),
  inJson((body) => body.replace(/"value":"[^"]*"/, `"value":${"[".repeat(10_000)}${"]".repeat(10_000)}`)),
  inJson((body) => body.replace("\"value\":\"", "\"encoding\":\"base64\",$&?")),
  inJson((body) => body.replace(/"key":"[^"]*/, "$&\\ud800"))
]

/** `origin` is the address of a member. */
export const sendWithSlip = (
  run: Pick<Run, "configuration" | "count" | "violation">,
  http: HttpClient.HttpClient,
  { key, origin, value }: { readonly key: string; readonly origin: string; readonly value: string },
  draws: Draws
): Effect.Effect<void> => {
  const valid = draws.pick(writesOf(key, value))
  const wrong = slips.map((slip) => slip(valid)).filter((one) => JSON.stringify(one) !== JSON.stringify(valid))
  const { body, headers = {}, method, path } = draws.pick(wrong)
  const request = Request.make(method)(origin + path).pipe(Request.bodyText(body), Request.setHeaders(headers))
  return Effect.flatMap(http.execute(request), (response) =>
    Effect.map(response.text, (text) => {
      const { status } = response
      // a batch reports the refusal of an operation in its answer
      if ((status >= 400 && status < 500) || (status === 200 && text.includes("\"executed\":false"))) run.count(refused)
      else if (status !== 503) {
        const sent = `${method} ${path} ${JSON.stringify(headers)} ${body.slice(0, 200)}`
        run.violation("a wrong request is refused", `${sent}: ${status} ${text.slice(0, 200)}`)
      }
    })).pipe(Effect.timeout(5 * run.configuration.tempo), Effect.ignore)
}
