/**
 * A gRPC connection to one member of etcd, by `@grpc/grpc-js`.
 *
 * @internal
 */
import type * as Grpc from "@grpc/grpc-js"
import type { MethodDefinition, ServiceDefinition } from "@grpc/proto-loader"
import * as Exit from "effect/Exit"
import { isIP } from "node:net"
import { checkServerIdentity, createSecureContext } from "node:tls"
import { binary, type Method } from "./messages.js"
import type { Tls } from "./options.js"
import { protocol, routes } from "./protocol.js"
import { type Answer, errorAnswer, isOfEtcd, Late, type Request, type Start } from "./transport.js"

export interface Library {
  readonly grpc: typeof Grpc
  readonly definitionOf: (method: Method) => MethodDefinition<object, object>
}

/** Loads the optional packages, or returns why it cannot. Bundlers accept a missing package inside `try`. */
export const loadLibrary = async (): Promise<Library | Error> => {
  try {
    const grpc = await import("@grpc/grpc-js")
    const { fromJSON } = await import("@grpc/proto-loader")
    const services = fromJSON(protocol, { longs: String })
    return {
      grpc,
      definitionOf: (method) => {
        const [service, name] = routes[method]
        return (services[`etcdserverpb.${service}`] as ServiceDefinition)[name]! // `routes` names only services
      }
    }
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error))
  }
}

const options: Grpc.ChannelOptions = {
  "grpc.enable_retries": 0, // the client of the log decides what is repeated, and where
  "grpc.use_local_subchannel_pool": 1, // a new client has a new connection
  "grpc.enable_http_proxy": 0, // as for the gateway
  "grpc.service_config_disable_resolution": 1,
  "grpc.enable_channelz": 0,
  "grpc.max_receive_message_length": -1,
  "grpc-node.flow_control_window": 16 * 1024 * 1024 // so that etcd does not wait for window updates
}

const clientOf = ({ Client, credentials }: typeof Grpc, url: URL, tls: Tls | undefined): Grpc.Client => {
  if (url.protocol === "http:") {
    return new Client(`dns:${url.hostname}:${url.port || 80}`, credentials.createInsecure(), options)
  }
  const host = url.hostname.replaceAll(/[[\]]/g, "")
  const secure = credentials.createFromSecureContext(createSecureContext({ ...tls }), {
    checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate)
  })
  return new Client(`dns:${url.hostname}:${url.port || 443}`, secure, {
    ...options,
    // the library sends the host as the server name of TLS, which must not be an IP address
    ...(isIP(host) !== 0 && { "grpc.ssl_target_name_override": "etcd.invalid" })
  })
}

export class Connection {
  private readonly client: Grpc.Client
  private readonly calls = new Set<{ readonly cancel: () => void }>()
  private isClosed = false

  /** Throws if the certificates cannot be read. */
  constructor(private readonly library: Library, url: URL, tls: Tls | undefined) {
    this.client = clientOf(library.grpc, url, tls)
  }

  get isOpen(): boolean {
    return !this.isClosed &&
      this.client.getChannel().getConnectivityState(false) === this.library.grpc.connectivityState.READY
  }

  /** Ends the connection with its calls. */
  close(): void {
    this.isClosed = true
    for (const call of this.calls) call.cancel()
    this.client.close()
  }

  /** A call with one answer. If it gets none in time, the connection is ended, because it may be dead. */
  readonly start: Start = (request, timeoutMillis, onDone) => {
    let isOver = false
    const end = (exit: Exit.Exit<Answer, unknown>): void => {
      if (isOver) return
      isOver = true
      clearTimeout(timer)
      onDone(exit)
    }
    const cancel = this.call(request, end)
    const timer = setTimeout(() => {
      this.close()
      end(Exit.fail(new Late()))
    }, timeoutMillis)
    return () => {
      end(Exit.fail(new Late()))
      cancel()
    }
  }

  /** Calls back with each answer, and never at once. A stream ends with a failure. Returns a function that cancels. */
  call({ messages, method, token }: Request, onAnswer: (exit: Exit.Exit<Answer, unknown>) => void): () => void {
    const { definitionOf, grpc: { Metadata, status } } = this.library
    const { path, requestSerialize: encode, responseDeserialize: decode, responseStream } = definitionOf(method)
    const metadata = new Metadata()
    if (token !== undefined) metadata.set("token", token)
    const onMessage = (message: object | undefined) => onAnswer(Exit.succeed({ status: 200, message, text: "" }))
    /** The library has the same codes for its own errors, after which etcd may have executed the request. */
    const onError = ({ code, details }: Grpc.ServiceError) =>
      onAnswer(
        isOfEtcd(details) || (code === status.RESOURCE_EXHAUSTED && details.includes("larger than max"))
          ? Exit.succeed(errorAnswer(code, details))
          : Exit.fail(new Error(details))
      )
    const all = messages(binary)
    const unary = () =>
      this.client.makeUnaryRequest(
        path,
        encode,
        decode,
        all[0]!,
        metadata,
        (error, message) => error === null ? onMessage(message) : onError(error)
      )
    const streaming = () => {
      const stream = this.client.makeBidiStreamRequest(path, encode, decode, metadata)
      stream.on("data", onMessage).on("error", onError)
      stream.on("end", () => onAnswer(Exit.fail(new Error("etcd has ended the call"))))
      for (const message of all) stream.write(message)
      if (method !== "watch") stream.end()
      return stream
    }
    const call = responseStream ? streaming() : unary()
    this.calls.add(call)
    call.on("status", () => this.calls.delete(call))
    return () => call.cancel()
  }
}
