/**
 * Requests to every route of the contract. Each is generated from the OpenAPI description, and most get a flaw in their
 * path, query, headers or body.
 */
import * as Effect from "effect/Effect"
import assert from "node:assert/strict"
import * as Http from "node:http"
import type { Choice } from "../../src/core/Choice.js"
import { document } from "../../src/server/monitoring/openApi.js"
import { serveStore } from "../server/realStore.js"
import { serve } from "../server/serverSupport.js"
import type { Judge } from "./inputs.js"
import { bent, oneIn, pick } from "./inputs.js"

interface Shape {
  readonly $ref?: string
  readonly anyOf?: ReadonlyArray<Shape>
  readonly enum?: ReadonlyArray<unknown>
  readonly type?: string
  readonly items?: Shape
  readonly required?: ReadonlyArray<string>
  readonly properties?: Record<string, Shape>
}

interface Operation {
  readonly parameters: ReadonlyArray<{ readonly name: string; readonly in: string; readonly schema: Shape }>
  readonly requestBody?: { readonly content: Record<string, { readonly schema: Shape }> }
}

const { components, paths } = document as unknown as {
  components: { schemas: Record<string, Shape> }
  paths: Record<string, Record<string, Operation>>
}

const routes = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({ ...operation, method: method.toUpperCase(), path }))
)

const names = ["a", "b", "a/b", "é😀", "%?#+&;", "\"\\[{"]

/** Leases last longer than the fuzzer runs. */
const instanceOf = (shape: Shape, choice: Choice, name = ""): unknown => {
  if (shape.$ref !== undefined) return instanceOf(components.schemas[shape.$ref.split("/").at(-1)!]!, choice, name)
  if (shape.anyOf !== undefined) return instanceOf(pick(choice, shape.anyOf), choice, name)
  if (shape.enum !== undefined) return pick(choice, shape.enum)
  switch (shape.type) {
    case "object":
      return Object.fromEntries(
        Object.entries(shape.properties ?? {})
          .filter(([field]) => shape.required?.includes(field) === true || oneIn(2, choice))
          .map(([field, inner]) => [field, instanceOf(inner, choice, field)])
      )
    case "array":
      return Array.from({ length: choice.below(4, "length") }, () => instanceOf(shape.items!, choice))
    case "string":
      return pick(choice, numbers[name] ?? names)
    case "boolean":
      return oneIn(2, choice)
    case "null":
      return null
    default:
      return name === "ttl" ? 9_999_999 : choice.below(5, "number")
  }
}

/** The parameters that are numbers in a text. */
const small = ["1", "2", "3"]
const numbers: Record<string, ReadonlyArray<string> | undefined> = {
  timeout: ["50"],
  wait: ["0"],
  lease: small,
  limit: small,
  revision: small,
  from: small
}

export const oddTexts = [
  "",
  "-1",
  "1.5",
  "1e400",
  "9007199254740993",
  "%",
  "%ff",
  "%00",
  "%ed%a0%80",
  "#",
  "..",
  "x".repeat(2_000)
]
export const oddValues = [
  ..."null true -0 1e400 0.5 [] {} \"\" \"\\ud800\" {\"__proto__\":1} {\"_tag\":\"toString\"}".split(" "),
  "[".repeat(5_000) + "]".repeat(5_000),
  `${"{\"a\":".repeat(30)}0${"}".repeat(30)}`,
  `[${"{},".repeat(3_000)}0]`,
  JSON.stringify("x".repeat(5_000))
]
const oddHeaders = [
  ["if-match", "\"1\""],
  ["if-none-match", "*"],
  ["if-unmodified-since", "Sat, 01 Jan 2000 00:00:00 GMT"],
  ["content-encoding", "gzip"],
  ["content-range", "bytes 0-0/2"]
] as const

interface Request {
  method: string
  target: string
  readonly headers: Record<string, string>
  body: Uint8Array
  /** Whether it has a part that its route does not know. */
  isForeign: boolean
}

const requestOf = (choice: Choice): Request => {
  const { method, parameters, path, requestBody } = pick(choice, routes)
  const flaw = pick(choice, ["", "", "text", "parameter", "header", "method", "value", "field", "bytes"])
  const textOf = ({ name, schema }: Operation["parameters"][number]) =>
    flaw === "text" && oneIn(2, choice)
      ? pick(choice, oddTexts)
      : encodeURIComponent(String(instanceOf(schema, choice, name)))
  const query = parameters.filter((one) => one.in === "query" && oneIn(2, choice)).map((one) =>
    `${one.name}=${textOf(one)}`
  )
  if (flaw === "parameter") {
    query.push(pick(choice, ["leas=1", "__proto__=1", "Timeout=9", "x", "%ff=1", "timeout[]=9"]))
  }
  const filled = path.replaceAll(/\{(\w+)\}/g, (_, name) => textOf(parameters.find((one) => one.name === name)!))
  const shape = requestBody?.content["application/json"]?.schema
  let text = shape === undefined
    ? requestBody === undefined ? "" : pick(choice, names)
    : JSON.stringify(instanceOf(shape, choice))
  const replace = (pattern: RegExp, by: (found: string) => string): void => {
    const { 0: found = "", index = 0 } = pick(choice, [...text.matchAll(pattern)]) ?? {}
    text = text.slice(0, index) + by(found) + text.slice(index + found.length)
  }
  if (flaw === "value") replace(/(?<=":|\[)(?:"\w*"(?!:)|\d+|null|\[\])/g, () => pick(choice, oddValues))
  const hasField = flaw === "field" && (shape !== undefined || requestBody === undefined)
  if (hasField) replace(/\{(?="\w+":)|^\{(?=\})/g, () => "{\"unknown\":1,")
  return {
    method: flaw === "method" ? pick(choice, ["GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "DELETE"]) : method,
    target: query.length === 0 ? filled : `${filled}?${query.join("&")}`,
    headers: flaw === "header" ? Object.fromEntries([pick(choice, oddHeaders)]) : {},
    body: flaw === "bytes" ? bent(Buffer.from(text), choice) : Buffer.from(text),
    isForeign: hasField || flaw === "parameter" || flaw === "header"
  }
}

interface Response {
  readonly status: number
  readonly headers: Http.IncomingHttpHeaders
  readonly body: string
}

/** Node's parser rejects a response that is not valid HTTP. Of a stream, only the head is read. */
const send = (port: number, { body, headers, method, target }: Request): Promise<Response> =>
  new Promise((resolve, reject) => {
    const options = { host: "127.0.0.1", port, method, path: target, agent: false }
    Http.request({ ...options, headers: { ...headers, "content-length": body.length } }, (response) => {
      const head = { status: response.statusCode!, headers: { ...response.headers, date: "" } }
      if (response.headers["content-type"] === "text/event-stream") {
        resolve({ ...head, body: String(response.destroy().read() ?? "") })
      } else response.toArray().then((pieces) => resolve({ ...head, body: Buffer.concat(pieces).toString() }), reject)
    }).on("error", reject).end(body)
  })

const describe = ({ body, headers, method, target }: Request, response: Response): string =>
  `${method} ${target.slice(0, 200)} ${JSON.stringify(headers)} ${Buffer.from(body).toString().slice(0, 300)} => ` +
  `${response.status} ${response.body.slice(0, 300)}`

/**
 * No request is a defect. A refusal is short, gives its reason and has changed nothing. A write with a part that its
 * route does not know is refused.
 */
export const requests = Effect.map(serveStore({ timeout: 200 }), ({ port, store }): Judge => {
  const content = async () =>
    (await Effect.runPromise(store.list("", { limit: 10_000, timeout: 60_000 }))).entries.filter(({ lease }) =>
      lease === undefined
    )
  return async (choice) => {
    const request = requestOf(choice)
    const before = await content()
    const response = await send(port, request)
    const { body, headers, status } = response
    const name = describe(request, response)
    assert.ok(status !== 500, name)
    assert.ok(status !== 405 || headers.allow !== undefined, name)
    if (request.isForeign && request.method !== "GET") assert.ok(status >= 400 && status < 500, name)
    if (status < 400) return "served"
    if (status !== 504) assert.deepEqual(await content(), before, name)
    if (request.method === "HEAD") return "refused"
    assert.ok(body.length < 20_000 && typeof JSON.parse(body)._tag === "string", name)
    return "refused"
  }
})

/** The routes with and without a fiber give the same response, and have the same effect. */
export const twins = Effect.map(serve(), ({ control, port }): Judge => {
  const ask = async (request: Request) => {
    control.entries.clear()
    control.entries.set("a", "b")
    return { ...await send(port, request), entries: [...control.entries] }
  }
  return async (choice) => {
    let request = requestOf(choice)
    while (!/^\/(batch|kv\/[^/?]*(\/cas)?)(\?|$)/.test(request.target)) request = requestOf(choice)
    const direct = await ask(request)
    // a target with a host is left to the routes of the platform
    assert.deepEqual(await ask({ ...request, target: `http://x${request.target}` }), direct, describe(request, direct))
    return direct.status < 400 ? "served" : "refused"
  }
})
