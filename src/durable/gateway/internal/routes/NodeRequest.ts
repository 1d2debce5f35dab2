/** A request of `node:http` as one of Effect. `@effect/platform-node` makes these only within its own server. */
import { fromWeb, type HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Option from "effect/Option"
import type { IncomingMessage, ServerResponse } from "node:http"

type Changes = Parameters<HttpServerRequest["modify"]>[0] & { readonly url: string }

/** Only the head. `Body` reads from the source, and `guarded` gives those bytes to the rules. */
export class NodeRequest {
  readonly method: string | undefined
  readonly url: string
  readonly headers: HttpServerRequest["headers"]
  private web: HttpServerRequest | undefined = undefined

  constructor(
    readonly source: IncomingMessage,
    readonly resolvedResponse: ServerResponse,
    private readonly changes: Changes
  ) {
    this.method = source.method
    this.url = changes.url
    this.headers = changes.headers ?? source.headers as HttpServerRequest["headers"] // as in Effect's own server
  }

  /** It is absolute, as in Effect's own server. */
  get originalUrl(): string {
    const [url, { headers: { host }, socket }] = [originalUrlOf(this.source), this.source]
    return host === undefined ? url : `${"encrypted" in socket ? "https" : "http"}://${host}${url}`
  }

  get peerAddress(): Option.Option<string> {
    return Option.fromNullishOr(this.source.socket.remoteAddress)
  }

  get remoteAddress(): Option.Option<string> {
    return this.changes.remoteAddress === undefined ? this.peerAddress : this.asWeb().remoteAddress
  }

  modify(changes: Partial<Changes>): HttpServerRequest {
    const { headers = this.headers, url = this.url } = changes
    return requestOf(this.source, this.resolvedResponse, { ...this.changes, ...changes, headers, url })
  }

  /** It has all other members of a request, such as the cookies. Most calls need none of them. */
  asWeb(): HttpServerRequest {
    return this.web ??= fromWeb(new Request("http://localhost")).modify({ ...this.changes, headers: this.headers })
  }
}

const withOtherMembers: ProxyHandler<NodeRequest> = {
  get: (head, name) => Reflect.get(name in head ? head : head.asWeb(), name),
  has: (head, name) => name in head || name in head.asWeb()
}

export const requestOf = (source: IncomingMessage, response: ServerResponse, changes: Changes): HttpServerRequest =>
  new Proxy(new NodeRequest(source, response, changes), withOtherMembers) as unknown as HttpServerRequest

/** Express removes the path of a mount from `url`. */
export const originalUrlOf = (source: IncomingMessage): string => Reflect.get(source, "originalUrl") ?? source.url
