/**
 * Declares the histories of a node's machines on one channel without messages. A declaration arrives before the
 * messages that are sent after it. The machines share the channel, because a connection has a limited number of them.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import * as Codec from "../../../../../network/Codec.js"
import type { Endpoint, NetworkService } from "../../../../../network/Network.js"
import type { History } from "../../../../../node/internal/identity/rules.js"

const decode = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Array(Schema.Tuple([Schema.String, Schema.Array(Schema.Number)])))
)

const plain = Codec.fromSchema(Schema.Boolean)

export interface Declarations {
  /** Declares the history of this node. A blank node has none. */
  readonly declare: (history: History | undefined) => void
  /** Returns `undefined` for a node that is blank, has not been met, or has data without a history. */
  readonly of: (node: NodeId) => History | undefined
  /** Whether the present process of a node is blank, or has not read its data yet. */
  readonly isUndeclared: (node: NodeId) => boolean
}

/** What a node has declared, by name. */
export type Entries = ReadonlyMap<string, History>

class Channel {
  users = 0
  readonly own = new Map<string, History>()
  private joined: Scope.Closeable | undefined
  endpoint: Pick<Endpoint<never>, "isReachedBy" | "peer" | "reachable"> | undefined
  private readonly heard = new Map<NodeId, { readonly text: string; readonly all: Entries | "unreadable" }>()
  private readonly lock = Semaphore.makeUnsafe(1)

  constructor(private readonly network: NetworkService, private readonly node: NodeId) {}

  /** Returns the same object until that node declares something else. */
  entriesOf(node: NodeId): Entries | "unreadable" | undefined {
    const text = this.endpoint?.peer?.(node)?.declaration
    if (text === undefined) return undefined
    const known = this.heard.get(node)
    if (known?.text === text) return known.all
    const all = Option.match(decode(text), { onNone: () => "unreadable" as const, onSome: (pairs) => new Map(pairs) })
    this.heard.set(node, { text, all })
    return all
  }

  of(node: NodeId, machine: string): History | undefined {
    const all = this.entriesOf(node)
    return all === "unreadable" ? undefined : all?.get(machine)
  }

  /** A channel is declared when it is joined, so each change joins it again. The networks do that without a pause. */
  readonly update: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    if (this.joined !== undefined) yield* Scope.close(this.joined, Exit.void)
    if (this.users === 0) return
    const scope = this.joined = yield* Scope.make()
    const codec = { ...plain, declaration: JSON.stringify([...this.own]), under: () => plain.decode }
    const options = { node: this.node, channel: "synod/histories", codec, receive: () => {} }
    this.endpoint = yield* Scope.provide(this.network.join(options), scope)
  }).pipe(
    Effect.catch(({ message, reason }) =>
      // for any other reason the start of the node fails too
      reason === "taken" ? ObservedLog.warning(`${this.node} cannot declare its history: ${message}`) : Effect.void
    ),
    this.lock.withPermits(1),
    Effect.uninterruptible
  )
}

const channels = new WeakMap<NetworkService, Map<NodeId, Channel>>()

/** Takes part in the channel of this node until the Scope closes. `publish` sends what has changed in `own`. */
export const share = (
  network: NetworkService,
  node: NodeId
): Effect.Effect<{ readonly channel: Channel; readonly publish: () => void }, never, Scope.Scope> =>
  Effect.gen(function*() {
    const ofNetwork = channels.get(network) ?? new Map<NodeId, Channel>()
    const channel = ofNetwork.get(node) ?? new Channel(network, node)
    channels.set(network, ofNetwork.set(node, channel))
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    channel.users++
    yield* Effect.addFinalizer(() => {
      // the history of a machine stays declared, because its last messages may still be on their way
      if (--channel.users > 0) return Effect.void
      channel.own.clear()
      return channel.update
    })
    return { channel, publish: () => void fork(channel.update) }
  }).pipe(Effect.uninterruptible)

export const make = (
  network: NetworkService,
  node: NodeId,
  machine: string
): Effect.Effect<Declarations, never, Scope.Scope> =>
  Effect.map(share(network, node), ({ channel, publish }) => ({
    declare: (history) => {
      if (history === undefined) channel.own.delete(machine)
      else channel.own.set(machine, history)
      publish()
    },
    of: (other) => channel.of(other, machine),
    isUndeclared: (other) => channel.entriesOf(other) instanceof Map && channel.of(other, machine) === undefined
  }))
