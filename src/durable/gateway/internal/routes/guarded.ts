/** The request as the rules of the application see it. Effect's own accessors would read a body of any size. */
import * as Effect from "effect/Effect"
import { fromWeb, type HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Stream from "effect/Stream"
import type { Buffer } from "node:buffer"
import { Readable } from "node:stream"
import type { Body } from "./Body.js"
import { NodeRequest } from "./NodeRequest.js"

export const guarded = (request: HttpServerRequest, body: Body): HttpServerRequest =>
  new Proxy(request, new Guard(body))

class Guard implements ProxyHandler<HttpServerRequest> {
  constructor(private readonly body: Body) {}

  get(request: HttpServerRequest, name: string | symbol): unknown {
    const { body } = this
    switch (name) {
      case "text":
        return Effect.map(body.bytes(), (bytes) => remembered(request, String(bytes)))
      case "stream":
        return Stream.fromEffect(body.bytes())
      case "json":
      case "arrayBuffer":
      case "urlParamsBody":
      case "multipart":
        return Effect.flatMap(
          body.bytes(),
          (bytes): Effect.Effect<unknown, unknown, unknown> => {
            const value = replay(request, bytes)[name]
            remembered(request, String(bytes))
            Object.defineProperty(request, name, { value, configurable: true })
            return value
          }
        )
      case "multipartStream":
        return Stream.unwrap(Effect.map(body.bytes(), (bytes) => replay(request, bytes).multipartStream))
      case "modify":
        return (changes: Parameters<HttpServerRequest["modify"]>[0]) => guarded(request.modify(changes), body)
      default:
        return Reflect.get(request, name)
    }
  }
}

/** Returns a request with these bytes. That of Effect's server keeps its class, which parses unlike that of the web. */
const replay = (request: HttpServerRequest, bytes: Buffer): HttpServerRequest => {
  const { headers, source } = request
  if (source instanceof Readable && Reflect.get(source, "upgrade") !== true && !(request instanceof NodeRequest)) {
    const value = Object.assign(Readable.from([bytes], { objectMode: false }), { headers })
    return Object.create(request, { source: { value } })
  }
  return fromWeb(new Request("http://localhost", { method: "POST", body: new Uint8Array(bytes) })).modify({ headers })
}

/** Effect caches the text of a request, so a middleware can read it after the gateway. The stream itself is used up. */
const remembered = (request: HttpServerRequest, text: string): string => {
  Object.defineProperty(request, "text", { value: Effect.succeed(text), configurable: true })
  return text
}
