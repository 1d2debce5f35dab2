/**
 * The network between threads of one process. Each thread runs one node, and each pair of nodes has its own channel.
 * Bytes are transferred and large arrays are shared, not copied.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { MessagePort } from "node:worker_threads"
import type { NodeId } from "../../../core/NodeId.js"
import { isNodeId } from "../../../core/NodeId.js"
import { CodecError, Writer } from "../../Bytes.js"
import type * as Codec from "../../Codec.js"
import { NetworkJoinError } from "../../NetworkError.js"
import * as Ledger from "../channels/counters.js"
import { declarationOf } from "../channels/declarations.js"
import { Deliveries, type Inbox, makeInbox } from "../channels/inbox.js"
import { Incompatible, Line } from "../channels/peerChannel.js"
import { PeerSchemas } from "../channels/peerSchemas.js"
import type { DropReason, Endpoint, JoinOptions, NetworkService, WorkersOptions } from "../types.js"

/** Maximum number of messages that wait for a paused endpoint. */
const capacity = 65_536

/** The messages of a port: a message with its arrays in shared memory, or that an endpoint has joined or left. */
type Message = readonly [channel: string, bytes: Uint8Array, carried: Codec.Elements | undefined]
type Introduction = readonly [channel: string, declaration: string | undefined]
type Departure = readonly [channel: string]

/**
 * The size in bytes from which an array gets its own shared memory. For a smaller one that would cost more than a copy.
 */
const fewestShared = 4_096
const nothing = new Uint8Array(0)

/** An array in shared memory: the same one, or a copy. */
const share = (elements: Codec.Elements): Codec.Elements => {
  if (elements.buffer instanceof SharedArrayBuffer) return elements
  const { buffer, byteLength, byteOffset } = elements
  const copy = new SharedArrayBuffer(byteLength)
  new Uint8Array(copy).set(new Uint8Array(buffer, byteOffset, byteLength))
  return new (elements.constructor as new(buffer: SharedArrayBuffer) => Codec.Elements)(copy) // of the same class
}

export const makeWorkers = (
  { node, peers }: WorkersOptions & { readonly node: NodeId }
): Effect.Effect<NetworkService, never, Scope.Scope> =>
  Effect.gen(function*() {
    const ledger = yield* Ledger.make
    const inboxes = new Map<string, Inbox>()
    const deliveries = new Deliveries(ledger, capacity, undefined)
    const open = new Map<NodeId, MessagePort>()
    const peerSchemas = new PeerSchemas()
    peerSchemas.meet(node)
    const arrivals = new Arrivals(ledger, inboxes, deliveries, peerSchemas)

    yield* Effect.acquireRelease(
      Effect.sync(() => {
        for (const [id, port] of Object.entries(peers)) {
          if (!isNodeId(id) || id === node) continue
          open.set(id, port)
          ledger.connections++
          peerSchemas.meet(id)
          port.on("message", arrivals.listen(id)) // only this module writes to the port
          port.once("close", () => {
            open.delete(id)
            ledger.connections--
          })
        }
      }),
      () => Effect.sync(() => open.forEach((port) => port.close()))
    )

    const join = <M>(joining: JoinOptions<M>): Effect.Effect<Endpoint<M>, NetworkJoinError, Scope.Scope> => {
      const channel = joining.channel ?? "main"
      const acquire = Effect.suspend(() => {
        const reason = joining.node !== node
          ? "not-hosted"
          : !isNodeId(channel)
          ? "bad-channel"
          : inboxes.has(channel)
          ? "taken"
          : undefined
        if (reason !== undefined) return Effect.fail(new NetworkJoinError({ node: joining.node, channel, reason }))
        // one map contains endpoints of every type, and each has a codec that fits its receiver
        const inbox = makeInbox(joining as unknown as JoinOptions<unknown>)
        inboxes.set(channel, inbox)
        ledger.joined(channel)
        const introduction: Introduction = [channel, declarationOf(joining.codec)]
        peerSchemas.hear(node, ...introduction)
        for (const port of open.values()) port.postMessage(introduction)
        return Effect.succeed(inbox)
      })
      const leave = (inbox: Inbox) =>
        Effect.sync(() => {
          inbox.isOpen = false
          inboxes.delete(channel)
          const departure: Departure = [channel]
          for (const port of open.values()) port.postMessage(departure)
        })
      return Effect.map(Effect.acquireRelease(acquire, leave), (inbox): Endpoint<M> => ({
        node: joining.node,
        channel,
        send: (to, message) => {
          if (inbox.isOpen && to === node) {
            ledger.sent++
            if (!deliveries.offer(inbox, node, message)) joining.onDrop?.(to, message, "buffer-full")
            return
          }
          const port = inbox.isOpen ? open.get(to) : undefined
          const failure = port === undefined ? "unreachable" : post(ledger, port, channel, inbox.options.codec, message)
          if (failure === undefined) return void ledger.sent++
          ledger.drop(failure)
          joining.onDrop?.(to, message, failure)
        },
        isRunning: (of) => open.has(of) && arrivals.hasJoined(of, channel),
        reachable: (to) => inbox.isOpen && (to === node || open.has(to)),
        peer: (of) => peerSchemas.of(of, channel),
        pause: () => {
          inbox.isPaused = true
        },
        resume: () => deliveries.resume(inbox)
      }))
    }
    return { join, stats: Effect.sync(() => ledger.snapshot()) }
  })

/** What other threads send: messages, and the declarations of their channels. */
class Arrivals {
  /** For each peer, the channels that it has joined. */
  private readonly joined = new Map<NodeId, ReadonlyMap<string, Line>>()

  constructor(
    private readonly ledger: Ledger.Ledger,
    private readonly inboxes: ReadonlyMap<string, Inbox>,
    private readonly deliveries: Deliveries,
    private readonly peerSchemas: PeerSchemas
  ) {}

  /** Returns the listener for the port of a peer. */
  listen(from: NodeId): (said: Message | Introduction | Departure) => void {
    const lines = new Map<string, Line>()
    this.joined.set(from, lines)
    return (said) => {
      if (said.length === 3) this.receive(from, lines, said)
      else if (said.length === 2) this.introduced(from, lines, said)
      else lines.delete(said[0])
    }
  }

  hasJoined(peer: NodeId, channel: string): boolean {
    return this.joined.get(peer)?.has(channel) === true
  }

  private introduced(from: NodeId, lines: Map<string, Line>, [channel, declaration]: Introduction): void {
    const { inboxes, ledger, peerSchemas } = this
    const line = new Line(channel, declaration)
    lines.set(channel, line)
    peerSchemas.hear(from, channel, declaration)
    const inbox = inboxes.get(channel)
    const refusal = inbox === undefined ? undefined : line.open(inbox)
    if (refusal !== undefined) ledger.differ(from, channel, refusal)
  }

  private receive(from: NodeId, lines: ReadonlyMap<string, Line>, [channel, bytes, carried]: Message): void {
    const { deliveries, inboxes, ledger } = this
    ledger.bytesReceived += bytes.length + (carried?.byteLength ?? 0)
    const inbox = inboxes.get(channel)
    if (inbox === undefined) return ledger.unknownChannel(from, channel)
    try {
      const message = lines.get(channel)!.read(inbox, bytes) // a thread declares a channel before it sends
      const { codec } = inbox.options
      // the same codec removed it from the message
      const whole = carried === undefined ? message : codec.bulk!.with(message, carried)
      // a port delivers all that has waited in it at once, and that is no reason to drop a message
      deliveries.offer(inbox, from, whole, inbox.isPaused ? capacity : Number.POSITIVE_INFINITY)
    } catch (error) {
      if (error instanceof Incompatible) return ledger.incompatible(from, channel, error.message)
      // both threads run one program, so one message is lost and the following ones can be read
      ledger.refuse(from, "malformed", error instanceof CodecError ? error.message : String(error))
    }
  }
}

/** Sends a message to another thread. Returns the reason if it cannot be sent. */
const post = (
  ledger: Ledger.Ledger,
  port: MessagePort,
  channel: string,
  codec: Codec.Codec<unknown>,
  message: unknown
): DropReason | undefined => {
  const writer = new Writer()
  const elements = codec.bulk?.of(message)
  const carried = elements === undefined || elements.byteLength < fewestShared ? undefined : share(elements)
  try {
    codec.encode(carried === undefined ? message : codec.bulk!.with(message, nothing), writer)
  } catch {
    return "unencodable"
  }
  const said: Message = [channel, writer.bytes.subarray(0, writer.length), carried]
  ledger.bytesSent += writer.length + (carried?.byteLength ?? 0)
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
  port.postMessage(said, [said[1].buffer as ArrayBuffer]) // the writer's own
  return undefined
}
