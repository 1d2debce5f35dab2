/** The way of one response to its client. What the client has not read counts, apart from one small answer. */
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Response from "effect/http/HttpServerResponse"
import type { ServerResponse } from "node:http"
import type { Server } from "node:net"
import { Duplex } from "node:stream"
import { requestBytes } from "../links/Holdings.js"
import type { Gateway } from "../server/Server.js"
import { Download } from "./Download.js"
import { pipelineOf } from "./Pipeline.js"
import { serverOf } from "./serverStop.js"

/** A connection takes about this much memory anyway. */
const smallBytes = 16_384

/** A server that only gets its connections from another one never listens. */
const hasListened = new WeakSet<Server>()

/** Returns the connection of a request to a server of Node.js. */
export const connectionOf = ({ source }: HttpServerRequest): Duplex | undefined => {
  const socket: unknown = Reflect.get(Object(source), "socket")
  return socket instanceof Duplex ? socket : undefined
}

export class Reply {
  user: string | undefined = undefined
  private readonly outgoing: ServerResponse | undefined
  private readonly listener: Server | undefined
  private readonly raw: Duplex | undefined

  constructor(private readonly server: Gateway, private readonly request: HttpServerRequest) {
    const raw = this.raw = connectionOf(request)
    // this is what `NodeHttpServerRequest.toServerResponse` returns, whose package an application need not have
    this.outgoing = raw && Reflect.get(request, "resolvedResponse")
    this.listener = serverOf(raw)
    if (this.listener?.listening === true) hasListened.add(this.listener)
    if (raw !== undefined && this.outgoing?.socket === null) {
      pipelineOf(raw, server).hold(this.outgoing, requestBytes, undefined)
    }
  }

  send(response: Response.HttpServerResponse): Effect.Effect<Response.HttpServerResponse> {
    const { outgoing, raw, server, user } = this
    const { body, headers, status } = response
    const bytes = body._tag === "Uint8Array" ? body.contentLength : 0
    if (raw === undefined || outgoing === undefined) {
      if (bytes <= smallBytes || body._tag !== "Uint8Array") return this.finish(response)
      const options = { status, headers, contentType: body.contentType, contentLength: bytes }
      return this.finish(Response.stream(new Download(server, user, body.body).stream(), options))
    }
    if (bytes <= smallBytes && outgoing.socket !== null) return this.finish(response)
    const pipeline = pipelineOf(raw, server)
    pipeline.hold(outgoing, bytes, user)
    return Effect.flatMap(pipeline.turnOf(outgoing), () => this.finish(response))
  }

  private finish(response: Response.HttpServerResponse): Effect.Effect<Response.HttpServerResponse> {
    // Effect skips a response that has ended, so its body is not kept for a write that nobody reads
    if (this.raw?.destroyed === true) this.outgoing?.end()
    return Effect.succeed(this.isLast() ? Response.setHeaders(response, { connection: "close" }) : response)
  }

  /** A connection serves no further request after an upgrade, or while its server stops. Node.js does not tell the client. */
  private isLast(): boolean {
    const { listener, request } = this
    return request.headers["upgrade"] !== undefined ||
      listener !== undefined && !(listener.listening && listener.listenerCount("request") > 0) &&
        hasListened.has(listener)
  }
}
