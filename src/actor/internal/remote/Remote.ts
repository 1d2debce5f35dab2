/**
 * Connects an actor system to those of other nodes. It uses one channel of the network, one `Peer` for each known node,
 * and the failure detector.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../core/NodeId.js"
import { type Endpoint, Network, type NetworkJoinError } from "../../../network/Network.js"
import type { Reason } from "../../DeathWatch.js"
import type { Cell } from "../Cell.js"
import type { SystemImpl } from "../SystemImpl.js"
import type { ActorSystemService, Tagged } from "../types.js"
import { reading } from "./addressCodec.js"
import { Detector } from "./Detector.js"
import { codec, type Envelope } from "./frames.js"
import { read, type SenderSchema } from "./messageCodec.js"
import { type Host, Peer, type Sent } from "./Peer.js"
import type { RemoteNodes } from "./RemoteRef.js"

/** The maximum number of differences between message classes that are logged. */
const maxDifferences = 256

export class Remote implements Host, RemoteNodes {
  readonly detector: Detector
  readonly lookMillis: number
  private readonly peers = new Map<NodeId, Peer>()
  private readonly differences = new Set<string>()

  constructor(
    readonly system: SystemImpl,
    readonly endpoint: Endpoint<Envelope>,
    { interval, lostAfter, nodes }: RemoteOptions
  ) {
    this.lookMillis = interval / 20
    this.detector = new Detector(system, {
      interval,
      lostAfter,
      send: (to, message) => this.peer(to).send({ _tag: "Detect", message }),
      onLost: (node) => this.peer(node).lose()
    })
    for (const node of nodes) if (node !== system.node) this.peer(node)
    this.repeat()
    system.background(Effect.forever(Effect.zipRight(Effect.sleep(interval), Effect.sync(() => this.repeat()))))
  }

  peer(node: NodeId): Peer {
    let peer = this.peers.get(node)
    if (peer === undefined) {
      peer = new Peer(this, node)
      this.peers.set(node, peer)
    }
    return peer
  }

  private repeat(): void {
    for (const peer of this.peers.values()) peer.repeat()
  }

  open(
    from: NodeId,
    sent: Sent,
    senderSchema: SenderSchema | undefined
  ): { readonly cell: Cell; readonly message: Tagged } | Reason {
    const { system } = this
    const cell = system.find(sent)
    if (cell === undefined) {
      this.refuse(sent)
      return { _tag: "NotFound" }
    }
    try {
      return { cell, message: reading(system, () => read(cell.definition.messages, sent.message, senderSchema)) }
    } catch (error) {
      if (senderSchema !== undefined) this.differ(from, String(error))
      system.deadLetter(cell, sent.message, "undecodable")
      return { _tag: "Failed", cause: Cause.die(error) }
    }
  }

  /** Logs why a message was rejected, once for each difference. The sender of a `tell` does not learn it otherwise. */
  private differ(from: NodeId, difference: string): void {
    const line = `actors: a message of ${from} is refused: ${difference}`
    if (this.differences.has(line) || this.differences.size >= maxDifferences) return
    this.differences.add(line)
    this.system.background(Effect.logWarning(line))
  }

  refuse({ incarnation, message, path }: Sent): void {
    const { system } = this
    const address = { node: system.node, path, incarnation }
    system.deadLetter({ address }, message, system.find(address) === undefined ? "terminated" : "unreachable")
  }
}

/**
 * `nodes` are contacted at the start. `interval` is the time between two heartbeats, and `lostAfter` the time after
 * which a suspected node is lost, both in milliseconds.
 */
export interface RemoteOptions {
  readonly nodes: ReadonlyArray<NodeId>
  readonly interval: number
  readonly lostAfter: number
}

/** Joins the network. Returns a function that connects an actor system to it. */
export const join = (
  node: NodeId
): Effect.Effect<
  (service: ActorSystemService, options: RemoteOptions) => Effect.Effect<void>,
  NetworkJoinError,
  Network | Scope.Scope
> =>
  Effect.gen(function*() {
    const network = yield* Network
    let remote: Remote | undefined
    const endpoint = yield* network.join<Envelope>({
      node,
      channel: "actors",
      codec,
      receive: (from, envelope) => remote?.peer(from).receive(envelope)
    })
    return (service, options) =>
      Effect.map(Random.nextIntBetween(0, 2 ** 52), (first) => {
        // a ref is a cell or a RemoteRef (see ActorRef.ts), and each has a reference to its system
        const { system } = service.refAt({ node, path: "/", incarnation: 0 }) as unknown as { system: SystemImpl }
        system.incarnations = first
        remote = new Remote(system, endpoint, options)
        system.remote = remote
      })
  })
