/**
 * Links through a NATS server. The client is loaded when a network is created, because most programs do not need it.
 */
import type {
  Authenticator,
  NatsConnection,
  NodeConnectionOptions,
  ServerErrorStatus,
  Status,
  Subscription
} from "@nats-io/transport-node"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import { createHash, randomBytes } from "node:crypto"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { makeStopwatch } from "../../../time/Durations.js"
import { BrokerError } from "../../NetworkError.js"
import { tlsProblem } from "../tls.js"
import type { Identified, NatsOptions, NetworkService } from "../types.js"
import { checkOptions, makeBrokered } from "./network.js"
import { leastPacketBytes, Packets } from "./packets.js"

type Client = typeof import("@nats-io/transport-node")

const clientName = "@nats-io/transport-node"

/**
 * Bundlers accept a missing package inside `try`. A bundled client cannot start where the bundle has no `require`, so
 * the second import, which bundlers do not follow, takes the installed one.
 */
const loadClient = async (): Promise<Client> => {
  try {
    return await import("@nats-io/transport-node")
  } catch {
    return import(/* webpackIgnore: true */ /* @vite-ignore */ clientName)
  }
}

/** Subjects and other arguments of a NATS command share 4,096 bytes. */
const longestToken = 256

/** Encodes any text as a token of a subject. Dots, wildcards, spaces and all characters beyond ASCII are escaped. */
export const tokenOf = (name: string): string => {
  const token = name.replaceAll(
    /[^\w-]/gu,
    (character) => [...Buffer.from(character)].map((byte) => `%${byte.toString(16).padStart(2, "0")}`).join("")
  )
  if (token === "") return "%"
  return token.length <= longestToken ? token : `%sha256-${createHash("sha256").update(name).digest("hex")}`
}

const isPrefix = (text: string): boolean => /^[^\s.*>]+(\.[^\s.*>]+)*$/.test(text) && text.length <= longestToken

const reconnectMillis = 250
const resubscribeMillis = 500
/** A connection that does not answer two consecutive pings is closed. */
const pingMillis = 1_000
const connectMillis = 5_000

export const makeNats = (
  options: NatsOptions & Identified
): Effect.Effect<NetworkService, BrokerError, Scope.Scope> =>
  Effect.gen(function*() {
    const { cluster, node, prefix = "synod" } = options
    const servers = [options.servers].flat()
    const name = servers.map((server) => server.replace(/\/\/.*@/, "//")).join(", ")
    const fail = (reason: BrokerError["reason"], detail: string) => new BrokerError({ server: name, reason, detail })
    if (servers.length === 0) return yield* fail("options", "`servers` is empty")
    if (!isPrefix(prefix)) return yield* fail("options", `${JSON.stringify(prefix)} cannot begin a subject`)
    const unusable = tlsProblem(options.tls)
    if (unusable !== undefined) return yield* fail("options", unusable)
    yield* checkOptions(options, name)

    const client = yield* Effect.tryPromise({
      try: loadClient,
      catch: () => fail("missing-client", "install the package @nats-io/transport-node")
    })
    const connection = yield* Effect.acquireRelease(
      Effect.tryPromise({
        try: () => client.connect({ ...settings(client, options), servers, name: `synod ${cluster} ${node}` }),
        catch: (error) => fail(isRefusal(client, error) ? "credentials" : "unreachable", reasonOf(error))
      }),
      close
    )
    const most = connection.info?.max_payload ?? 0
    if (most < leastPacketBytes) {
      return yield* fail("payload", `its max_payload is ${most} bytes, and the network needs ${leastPacketBytes}`)
    }

    const root = `${prefix}.${tokenOf(cluster)}`
    const addressOf = (of: string): string => `${root}.node.${tokenOf(of)}`
    let isConnected = true
    let refusal: Error | undefined
    let address = ""
    const packets = new Packets({
      address: () => address,
      maxBytes: () => isConnected ? connection.info?.max_payload ?? 0 : 0,
      // the server answers to `reply` if no client has subscribed to the subject
      post: (to, packet, link) => connection.publish(to, packet, { reply: `${address}.${link}` })
    })
    const subscribe = (subject: string, receive: (data: Uint8Array, subject: string) => void) =>
      keepSubscribed(connection, subject, receive, (error) => void (refusal = error))
    /** Takes a new address, so that no earlier message arrives. */
    const move = (): () => void => {
      address = `${root}.link.${randomBytes(12).toString("hex")}`
      const begin = address.length + 1
      const own = [
        subscribe(address, (data) => packets.receive(data)),
        subscribe(`${address}.*`, (_, subject) => packets.undelivered(subject.slice(begin)))
      ]
      return () => own.forEach((unsubscribe) => unsubscribe())
    }
    subscribe(addressOf(node), (data) => packets.receive(data))
    let leave = move()
    // not with Stream.fromAsyncIterable, whose end would wait for one more status
    const statuses = connection.status()[Symbol.asyncIterator]()
    let status = statuses.next()
    // nobody listens there, but the server says if this user may not publish
    connection.publish(`${root}.link.test`)
    yield* Effect.tryPromise({
      try: () => connection.flush(),
      catch: (error) => fail("unreachable", reasonOf(error))
    })
    refusal ??= yield* Effect.promise(() => Promise.race([status.then(refusalIn), nextTurn()]))
    if (refusal !== undefined) return yield* fail("forbidden", refusal.message)

    const warn = yield* makeWarning
    const onStatus = (status: Status): Effect.Effect<void> => {
      switch (status.type) {
        case "disconnect": {
          isConnected = false
          packets.reset()
          leave()
          leave = move()
          return ObservedLog.warning(`network: lost the connection to the NATS server ${status.server}; reconnecting`)
        }
        case "reconnect": {
          isConnected = true
          return Effect.logInfo(`network: connected to the NATS server ${status.server} again`)
        }
        case "error":
          return warn(status.error)
        default:
          return Effect.void
      }
    }
    const watch = Effect.flatMap(
      Effect.promise(() => status),
      ({ done, value }) => {
        if (done === true) return Effect.never
        status = statuses.next()
        return onStatus(value)
      }
    )
    yield* Microtask.forkScoped(Microtask.forever(watch))
    return yield* makeBrokered(options, packets, addressOf)
  })

/**
 * Subscribes, and again after each refusal: the client forgets a subscription that the server has refused, and an
 * operator may grant the permission later. Returns a function that unsubscribes.
 */
const keepSubscribed = (
  connection: NatsConnection,
  subject: string,
  receive: (data: Uint8Array, subject: string) => void,
  onRefusal: (error: Error) => void
): () => void => {
  let timer: NodeJS.Timeout | undefined
  let subscription: Subscription | undefined
  const subscribe = (): void => {
    if (connection.isClosed()) return
    subscription = connection.subscribe(subject, {
      callback: (error, message) => {
        if (error === null) return receive(message.data, message.subject)
        onRefusal(error)
        timer = setTimeout(subscribe, resubscribeMillis).unref()
      }
    })
  }
  subscribe()
  return () => {
    clearTimeout(timer)
    subscription?.unsubscribe()
  }
}

const refusalIn = ({ value }: IteratorResult<Status, unknown>): Error | undefined =>
  (value as Status | undefined)?.type === "error" ? (value as ServerErrorStatus).error : undefined

/** A server that refuses does so for each packet and each attempt, so each kind of error is logged once in this time. */
const warningMillis = 10_000

const makeWarning = Effect.map(makeStopwatch, (now) => {
  const warnedAt = new Map<string, number>()
  return ({ message, name }: Error): Effect.Effect<void> => {
    if (now() - (warnedAt.get(name) ?? -Infinity) < warningMillis) return Effect.void
    warnedAt.set(name, now())
    return ObservedLog.warning(`network: the NATS server reports: ${message}`)
  }
})

const nextTurn = (): Promise<undefined> => new Promise((resolve) => setImmediate(resolve, undefined))

const settings = (client: Client, { login, tls }: NatsOptions): NodeConnectionOptions => ({
  ...(login !== undefined && { authenticator: authenticator(client, login) }),
  ...(tls !== undefined && { tls }),
  timeout: connectMillis,
  reconnectTimeWait: reconnectMillis,
  maxReconnectAttempts: -1,
  ignoreAuthErrorAbort: true,
  pingInterval: pingMillis
})

const authenticator = (client: Client, login: NonNullable<NatsOptions["login"]>): Authenticator => {
  if ("user" in login) return client.usernamePasswordAuthenticator(login.user, login.password)
  if ("token" in login) return client.tokenAuthenticator(login.token)
  return "seed" in login
    ? client.nkeyAuthenticator(Buffer.from(login.seed))
    : client.credsAuthenticator(Buffer.from(login.credentials))
}

const isRefusal = ({ AuthorizationError, UserAuthenticationExpiredError }: Client, error: unknown): boolean =>
  error instanceof AuthorizationError || error instanceof UserAuthenticationExpiredError

const reasonOf = (error: unknown): string => error instanceof Error ? error.message : String(error)

/** The last packets tell the peers that this node leaves. */
const close = (connection: NatsConnection): Effect.Effect<void> =>
  Effect.promise(() => connection.flush().catch(() => {})).pipe(
    Effect.timeoutOption("1 second"),
    Effect.uninterruptible,
    Effect.andThen(Effect.promise(() => connection.close()))
  )
