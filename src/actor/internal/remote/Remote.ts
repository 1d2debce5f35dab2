/**
 * Connects an actor system to those of other nodes. It uses one channel of the network, one `Peer` for each known node,
 * and the failure detector. Its timers serve all peers together.
 *
 * A configured node is greeted at each heartbeat until it answers. Any other node is forgotten when it says goodbye.
 * If it is lost, it may be behind a partition: it is greeted less and less often, and forgotten at last.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { type Endpoint, Network, type NetworkJoinError } from "../../../network/Network.js"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import { Dispatcher } from "../../Dispatcher.js"
import { type AnyFiber, interruptAll } from "../fiber.js"
import type { SystemImpl } from "../SystemImpl.js"
import type { ActorSystemService } from "../types.js"
import { Detector } from "./Detector.js"
import { codec } from "./frames.js"
import { obstacleOf } from "./Obstacle.js"
import { type Outgoing, Peer, type PeerHost } from "./Peer.js"
import type { RemoteNodes } from "./RemoteRef.js"
import { hostOf, stemOf } from "./threadNames.js"

/** The maximum number of warnings that are logged. */
const maxWarnings = 256
/** The maximum number of nodes without a session that are remembered, and the heartbeats for which each is. */
const maxAbsent = 1_024
const absentBeats = 3_600
const longestLookMillis = 50
/** How long a closing system waits for a handshake, if messages wait for it. */
const closeMillis = 5_000

/**
 * `nodes` are contacted at the start. `interval` is the time between two heartbeats, and `lostAfter` the time after
 * which a suspected node is lost, both in milliseconds.
 */
export interface RemoteOptions {
  readonly nodes: ReadonlyArray<NodeId>
  readonly interval: number
  readonly lostAfter: number
  readonly isThreadLink?: boolean
}

/** A node that is not configured and has no session. */
interface Absence {
  /** The heartbeats since it began. */
  beats: number
  /** When the node is greeted next. Never, unless a session with it was lost. */
  greetAt: number
}

export class Remote implements PeerHost, RemoteNodes {
  readonly detector: Detector
  readonly isThreadLink: boolean
  private readonly peers = new Map<NodeId, Peer>()
  /** The peers with long names, by their abbreviations in the names of their threads. */
  private readonly abbreviated = new Map<string, NodeId>()
  private configured: ReadonlySet<NodeId>
  /** The longest absence comes first. */
  private readonly absences = new Map<Peer, Absence>()
  /** The signs of life of each peer at the last heartbeat, on a network that knows which nodes run. */
  private readonly lastSigns = new WeakMap<Peer, number>()
  private readonly looks = new Set<() => boolean>()
  private readonly warnings = new Set<string>()
  private readonly timers = new Set<AnyFiber>()
  private isPolling = false
  private isClosed = false
  /** Called after each frame while the system closes. */
  private onFrame: (() => void) | undefined = undefined

  constructor(
    readonly system: SystemImpl,
    readonly endpoint: Endpoint<Outgoing>,
    readonly maxMessageBytes: number | undefined,
    readonly soon: (run: () => void) => void,
    private readonly options: RemoteOptions
  ) {
    this.isThreadLink = options.isThreadLink === true
    this.configured = new Set(options.nodes.filter((node) => node !== endpoint.node))
    this.detector = new Detector(endpoint.node, {
      interval: options.interval,
      lostAfter: options.lostAfter,
      send: (to, message) => {
        const peer = this.peers.get(to)
        if (peer?.isOpen === true) peer.send({ _tag: "Detect", message })
      },
      // a thread that computes sends nothing, so each call returns a later number while it runs
      signsOf: (node) => {
        const peer = this.peers.get(node)
        return peer === undefined ? 0 : endpoint.isRunning?.(node) === true ? ++peer.signs : peer.signs
      },
      after: (millis, run) => this.after(millis, run),
      onLost: (node) => this.lose(node)
    })
    for (const node of this.configured) {
      const peer = this.add(node)
      if (!peer.isLinked) peer.awaitLink()
    }
    this.beat()
  }

  /** Replaces the configured nodes. One that is no longer among them is forgotten when it has no session. */
  configure(nodes: ReadonlyArray<NodeId>): void {
    const before = this.configured
    this.configured = new Set(nodes.filter((node) => node !== this.endpoint.node))
    for (const node of before) {
      const peer = this.peers.get(node)
      if (peer !== undefined && !this.configured.has(node) && !peer.isAttended) this.forget(peer)
    }
    for (const node of this.configured) {
      const peer = before.has(node) ? undefined : this.neighbour(node)
      if (peer === undefined) continue
      this.absences.delete(peer)
      if (peer.isLinked) peer.repeat()
      else peer.awaitLink()
    }
  }

  /** Returns undefined after the connection has closed. The thread of another node is behind that node. */
  peer(node: NodeId): Peer | undefined {
    return this.peers.get(node) ?? this.neighbour(this.isThreadLink ? node : this.hostOf(node))
  }

  private hostOf(node: NodeId): NodeId {
    const stem = hostOf(node)
    return this.abbreviated.get(stem) ?? stem
  }

  private neighbour(node: NodeId): Peer | undefined {
    return this.peers.get(node) ?? (this.isClosed ? undefined : this.add(node))
  }

  nodes(): Iterable<NodeId> {
    return this.peers.keys()
  }

  hasSession(node: NodeId): boolean {
    return this.peers.get(node)?.isOpen === true
  }

  /** Ends the session with a node, and all asks and watches that depend on it. */
  lose(node: NodeId): void {
    this.peers.get(node)?.request({ _tag: "Lose" })
  }

  loseAll(): void {
    for (const node of this.peers.keys()) this.lose(node)
  }

  receive(from: NodeId, envelope: Outgoing): void {
    this.neighbour(from)?.receive(envelope)
    this.onFrame?.()
  }

  onClosed(peer: Peer, hasLeft: boolean): void {
    if (this.configured.has(peer.node)) return
    if (hasLeft) this.forget(peer)
    else this.miss(peer, peer.signs > 0 ? 1 : Number.POSITIVE_INFINITY)
  }

  poll(look: () => boolean): void {
    this.looks.add(look)
    if (this.isPolling) return
    this.isPolling = true
    this.after(Math.min(this.options.interval / 20, longestLookMillis), () => {
      const looks = [...this.looks]
      this.looks.clear()
      this.isPolling = false
      for (const due of looks) if (due()) this.poll(due)
    })
  }

  warn(line: string): void {
    if (this.warnings.has(line) || this.warnings.size >= maxWarnings) return
    this.warnings.add(line)
    this.system.background(ObservedLog.warning(line))
  }

  /** Sends the messages that wait for a handshake, within a deadline. Then says goodbye, and ends all sessions. */
  readonly close: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    for (const peer of this.peers.values()) peer.flush()
    const waiting = () => [...this.peers.values()].filter((peer) => peer.hasQueuedTells && peer.isLinked)
    const opened = Microtask.callback<void>((resume) => {
      this.onFrame = () => waiting().length === 0 ? resume(Effect.void) : undefined
      this.onFrame()
    })
    const greet = Effect.sync(() => waiting().forEach((peer) => peer.repeat()))
    if (waiting().length > 0) {
      const greeting = Effect.replicateEffect(Effect.tap(greet, Durations.sleep(closeMillis / 20)), 20)
      yield* Standstill.duringStop(Effect.raceFirst(opened, greeting), Effect.void)
    }
    this.isClosed = true
    const peers = [...this.peers.values()]
    this.peers.clear()
    for (const peer of peers) peer.request({ _tag: "Leave" })
    yield* interruptAll(this.timers)
  })

  private add(node: NodeId): Peer {
    const peer = new Peer(this, node)
    this.peers.set(node, peer)
    if (stemOf(node) !== node) this.abbreviated.set(stemOf(node), node)
    if (!this.configured.has(node)) this.miss(peer, Number.POSITIVE_INFINITY)
    return peer
  }

  private miss(peer: Peer, greetAt: number): void {
    this.absences.delete(peer)
    this.absences.set(peer, { beats: 0, greetAt })
  }

  private forget(peer: Peer): void {
    this.absences.delete(peer)
    this.peers.delete(peer.node)
    this.abbreviated.delete(stemOf(peer.node))
  }

  private beat(): void {
    this.after(this.options.interval, () => this.beat())
    for (const [peer, absence] of this.absences) {
      if (peer.isAttended) this.absences.delete(peer)
      else if (++absence.beats > absentBeats || this.absences.size > maxAbsent) this.forget(peer)
      else if (absence.beats >= absence.greetAt) {
        absence.greetAt = absence.beats * 1.25
        peer.repeat()
      }
    }
    for (const peer of this.peers.values()) {
      if (this.hasEnded(peer)) peer.request({ _tag: "Lose" })
      else if (peer.isAttended || this.configured.has(peer.node)) peer.repeat()
    }
  }

  /** Whether the network knows that a node has ended, and the node's last frames have been handled. */
  private hasEnded(peer: Peer): boolean {
    if (this.endpoint.isRunning === undefined || !peer.isOpen) return false
    const isSilent = this.lastSigns.get(peer) === peer.signs
    this.lastSigns.set(peer, peer.signs)
    return isSilent && !this.endpoint.isRunning(peer.node)
  }

  private after(millis: number, run: () => void): void {
    if (this.isClosed || millis === Number.POSITIVE_INFINITY) return
    const timer = this.system.background(Effect.andThen(Durations.sleep(millis), Effect.sync(run)))
    this.timers.add(timer)
    timer.addObserver(() => this.timers.delete(timer))
  }
}

/**
 * Joins the network as a node. Returns a function that connects an actor system to it. Closing the Scope closes the
 * connection, and then leaves the network.
 */
const prepare = (
  node: NodeId
): Effect.Effect<(system: SystemImpl, options: RemoteOptions) => Remote, NetworkJoinError, Network | Scope.Scope> =>
  Effect.gen(function*() {
    const network = yield* Network
    const { maxMessageBytes } = network
    const { soon } = yield* Dispatcher
    let remote: Remote | undefined
    const endpoint = yield* network.join<Outgoing>({
      node,
      channel: "actors",
      codec,
      receive: (from, envelope) => remote?.receive(from, envelope),
      waitsFor: (other) => remote?.hasSession(other) === true,
      onDisplaced: () => remote?.loseAll(),
      onDrop: (_, { parcel }, reason) => {
        if (parcel === undefined) return
        parcel.isDropped = true
        parcel.onDrop?.(obstacleOf(reason, maxMessageBytes))
      }
    })
    yield* Effect.addFinalizer(() => remote?.close ?? Effect.void)
    return (system, options) => remote = new Remote(system, endpoint, maxMessageBytes, (run) => soon(run), options)
  })

/** Connects a running system to a further network, until the Scope closes. The caller routes refs to the result. */
export const connect = (
  system: SystemImpl,
  options: RemoteOptions
): Effect.Effect<Remote, NetworkJoinError, Network | Scope.Scope> =>
  Effect.map(prepare(system.node), (start) => start(system, options))

/** The first thread of a system replaces its field `remote`. */
const remotes = new WeakMap<ActorSystemService, Remote>()

/** Joins the network. Returns a function that connects a new actor system to it. */
export const join = (
  node: NodeId
): Effect.Effect<
  (service: ActorSystemService, options: RemoteOptions) => Effect.Effect<void>,
  NetworkJoinError,
  Network | Scope.Scope
> =>
  Effect.map(
    prepare(node),
    (start) => (service, options) =>
      Effect.map(Random.nextIntBetween(0, 2 ** 52, { halfOpen: true }), (first) => {
        const system = systemOf(service)
        system.incarnations = first
        remotes.set(service, system.remote = start(system, options))
      })
  )

/** Replaces the option `nodes` of a running system that has joined a network. */
export const configure = (service: ActorSystemService, nodes: ReadonlyArray<NodeId>): void => {
  remotes.get(service)?.configure(nodes)
}

/** A ref is a cell or a RemoteRef (see ActorRef.ts), and each has a reference to its system. */
const systemOf = ({ node, refAt }: ActorSystemService): SystemImpl =>
  (refAt({ node, path: "/", incarnation: 0 }) as unknown as { system: SystemImpl }).system
