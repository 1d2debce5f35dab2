/**
 * Declares the histories of a node's machines on one channel without messages. A declaration arrives before the
 * messages that are sent after it. The machines share the channel, because a connection has a limited number of them.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Runtime from "effect/Runtime"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Codec from "../../../../network/Codec.js"
import type { Endpoint, NetworkService } from "../../../../network/Network.js"
import { areApart, type History } from "../../../../node/internal/identity/rules.js"

const decode = Schema.decodeUnknownOption(
  Schema.parseJson(Schema.Array(Schema.Tuple(Schema.String, Schema.Array(Schema.Number))))
)

const plain = Codec.fromSchema(Schema.Boolean)

export interface Declarations {
  /** Declares the history of this node. A blank node has none. */
  readonly declare: (history: History | undefined) => void
  /** Returns `undefined` for a node that is blank, has not been met, or runs an earlier release. */
  readonly of: (node: NodeId) => History | undefined
  /** Whether that node has declared another history than this one. */
  readonly isApart: (node: NodeId) => boolean
  readonly isConnected: (node: NodeId) => boolean
}

class Channel {
  users = 0
  readonly own = new Map<string, History>()
  private joined: Scope.CloseableScope | undefined
  endpoint: Pick<Endpoint<never>, "peer" | "reachable"> | undefined
  private readonly heard = new Map<NodeId, { readonly text: string; readonly all: ReadonlyMap<string, History> }>()
  private readonly lock = Effect.unsafeMakeSemaphore(1)

  constructor(private readonly network: NetworkService, private readonly node: NodeId) {}

  of(node: NodeId, machine: string): History | undefined {
    const text = this.endpoint?.peer?.(node)?.declaration
    if (text === undefined) return undefined
    const known = this.heard.get(node)
    if (known?.text === text) return known.all.get(machine)
    const all = new Map(Option.getOrElse(decode(text), () => []))
    this.heard.set(node, { text, all })
    return all.get(machine)
  }

  /** A channel is declared when it is joined, so each change joins it again. The networks do that without a pause. */
  readonly update: Effect.Effect<void> = Effect.gen(this, function*() {
    if (this.joined !== undefined) yield* Scope.close(this.joined, Exit.void)
    if (this.users === 0) return
    const scope = this.joined = yield* Scope.make()
    const codec = { ...plain, declaration: JSON.stringify([...this.own]), under: () => plain.decode }
    const options = { node: this.node, channel: "synod/histories", codec, receive: () => {} }
    this.endpoint = yield* Scope.extend(this.network.join(options), scope)
  }).pipe(
    Effect.catchAll(({ message, reason }) =>
      // for any other reason the start of the node fails too
      reason === "taken" ? Effect.logWarning(`${this.node} cannot declare its history: ${message}`) : Effect.void
    ),
    this.lock.withPermits(1),
    Effect.uninterruptible
  )
}

const channels = new WeakMap<NetworkService, Map<NodeId, Channel>>()

/** Takes part in the channel of this node until the Scope closes. */
export const make = (
  network: NetworkService,
  node: NodeId,
  machine: string
): Effect.Effect<Declarations, never, Scope.Scope> =>
  Effect.gen(function*() {
    const ofNetwork = channels.get(network) ?? new Map<NodeId, Channel>()
    const channel = ofNetwork.get(node) ?? new Channel(network, node)
    channels.set(network, ofNetwork.set(node, channel))
    const fork = Runtime.runFork(yield* Effect.runtime<never>())
    channel.users++
    yield* Effect.addFinalizer(() => {
      // the history of a machine stays declared, because its last messages may still be on their way
      if (--channel.users > 0) return Effect.void
      channel.own.clear()
      return channel.update
    })
    return {
      declare: (history: History | undefined) => {
        if (history === undefined) channel.own.delete(machine)
        else channel.own.set(machine, history)
        fork(channel.update)
      },
      of: (other: NodeId) => channel.of(other, machine),
      isConnected: (other: NodeId) => channel.endpoint?.reachable(other) === true,
      isApart: (other: NodeId) => areApart(channel.own.get(machine) ?? [], channel.of(other, machine) ?? [])
    }
  }).pipe(Effect.uninterruptible)
