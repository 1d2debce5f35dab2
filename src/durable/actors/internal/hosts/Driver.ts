/**
 * Runs `protocols/durable-actors` on a network and a store. It keeps no journal, so it needs no `ProtocolNode`. An input
 * is handled at once. Its events and its messages to this node follow in order, after the input that is being handled.
 */
import { Ring } from "../../../../actor/internal/Ring.js"
import type { NodeId } from "../../../../core/NodeId.js"
import { requestId } from "../../../../core/Protocol.js"
import type { Endpoint } from "../../../../network/Network.js"
import * as Host from "../../../../protocols/durable-actors/Host.js"
import * as Protocol from "../../../../protocols/durable-actors/Types.js"
import { type CallWithTerms, stored, type Terms } from "../rows/records.js"
import { Gathering } from "../runtime/Gathering.js"
import { CronHosts } from "./CronHosts.js"
import { idSuffixOf } from "./Membership.js"
import { Peers } from "./Peers.js"
import { Progress } from "./Progress.js"
import { type Dependencies, StoreLink } from "./StoreLink.js"

type V = Uint8Array

/** No node has this id, because it has a control character. */
const storeId = "\0store" as NodeId

export const lostAfterRounds = 5

const maxGatheredTurns = 4

export interface Listener {
  readonly onEvent: (event: Protocol.Event<V>) => void
  /** A call of this node is about to leave, so it may be executed. Returns undefined if it must not. */
  readonly onSend: (call: Protocol.Call<V>) => Terms | undefined
  /** A send of an actor is about to leave. */
  readonly onActorSend: (call: Protocol.Call<V>) => void
  /** Another attempt of a call has arrived, for which steps wait. */
  readonly onRepeat: (call: CallWithTerms) => void
  /** Called when an input may have left work for the next tick. */
  readonly onWork: () => void
}

/** The caller of a transaction, as its parts name it. */
export interface Principal {
  /** The monotonic time until which it waits, or Infinity. */
  readonly deadline: number
  readonly holder: Terms["holder"]
}

const unused = (): never => {
  throw new Error("the protocol of durable actors does not use this effect")
}

export class Driver {
  /**
   * The callers for which calls and sends go on, although these are repeated without end, by their bodies. The receiver gets
   * their terms. Those are not stored, so the next owner of an outbox sends none.
   */
  readonly principals = new WeakMap<V, Principal>()
  state: Protocol.State<V>
  endpoint: Endpoint<Protocol.PeerMessage<V>> | undefined = undefined
  readonly link: StoreLink
  readonly peers: Peers
  readonly progress = new Progress()
  isStopping = false
  private readonly host: Host.Host<V>
  private readonly out: Protocol.Out<V>
  private readonly later = new Ring<() => void>()
  private readonly unreachable = new Map<NodeId, number>()
  private readonly gathering = new Gathering(() => this.env.tasks.now())
  private depth = 1
  private isFlushDue = false
  private isFlushScheduled = false
  private hasWorked = false
  private gatheredTurns = 0
  private isTickDue = false
  private isBeatDue = false
  private isRoundDue = false

  constructor(
    private readonly env: Dependencies,
    private readonly listener: () => Listener,
    start: { readonly isHost: boolean; readonly incarnation: number; readonly release: string }
  ) {
    const { membership, store } = env
    const peers = this.peers = new Peers(env, start.isHost)
    const link = this.link = new StoreLink(env, start.isHost, {
      state: () => this.state,
      reply: (reply) => reply._tag === "View" ? this.onView(reply) : this.handle(storeId, reply),
      abort: (partition) => this.abort(partition),
      onCommitEnd: () => this.isFlushDue && this.scheduleFlush(),
      onRoundEnd: () => {
        if (this.isBeatDue) this.fire("beat")
        this.beginDueRound()
      }
    })
    this.host = Host.protocol<V>({
      store: storeId,
      partitions: store.partitions,
      isHost: start.isHost,
      idSuffix: idSuffixOf(start.release),
      affinity: new CronHosts(env.releases, store.partitions).affinity,
      maxAnswered: 32,
      lostAfterRounds,
      beats: 2 ** 30,
      minResendTicks: 2,
      maxResendTicks: 10,
      get maxCommitBytes() {
        return link.maxCommitBytes
      },
      sizeOf: (value) => value.length,
      encode: (row) => membership.encode(row._tag === "Member" && !peers.isServing ? { ...row, isLeaving: true } : row),
      decode: stored.decode
    })
    this.out = {
      send: (to, message) => this.later.push(() => this.send(to, message)),
      emit: (event) => this.later.push(() => listener().onEvent(event)),
      setTimer: () => this.scheduleFlush(),
      persist: () => {},
      cancelTimer: unused,
      reply: unused,
      choose: unused,
      now: { send: unused, reply: unused, emit: unused }
    }
    this.state = this.host.start({ id: store.node, nodes: [store.node] }, start.incarnation, this.out)
  }

  /** Begins the first round. Until then nothing leaves. */
  start(): void {
    this.depth--
    this.drain()
  }

  /** Begins an orderly stop. A host hands its partitions over. */
  leave(): void {
    this.isStopping = true
    if (this.peers.isHost) this.request({ _tag: "Leave" })
    this.hurry()
  }

  /** False if this node stops, and no other host can take its partitions. */
  get hasSuccessor(): boolean {
    return !this.isStopping || this.env.membership.others.some(({ isLeaving }) => !isLeaving)
  }

  /** Whether a tick or a heartbeat has anything to do for the protocol. */
  get isBusy(): boolean {
    return Host.needsTick(this.state) || this.state.owned.some((owned) => owned?.queue !== undefined)
  }

  /** Runs what the handlers have left to do. */
  private drain(): void {
    if (this.depth > 0) return
    this.depth++
    for (let next = this.later.shift(); next !== undefined; next = this.later.shift()) this.env.tasks.guard(next)
    this.depth--
  }

  request(request: Protocol.Request<V>): void {
    this.listener().onWork()
    this.hasWorked = true
    if (request._tag === "Step") this.gathering.onStep()
    this.state = this.host.onRequest(this.state, requestId(0, 0), request, this.out)
    this.drain()
  }

  /** Ends the present epoch of a partition. The node then claims the partition again, and reads it from the store. */
  abort(partition: number): void {
    const epoch = this.state.owned[partition]?.epoch
    if (epoch !== undefined) this.request({ _tag: "Abort", partition, epoch })
  }

  /** Sends a call again before its time. To its owner this is a duplicate like any other. */
  repeat(call: Protocol.Call<V>): void {
    const { epoch, owner } = this.state.routes[call.partition]!
    if (epoch !== call.epoch) return
    this.out.send(Protocol.nodeOf(owner), { ...call, isRetry: true })
    this.drain()
  }

  receive(from: NodeId, message: Protocol.PeerMessage<V> | CallWithTerms): void {
    this.listener().onWork()
    this.hasWorked = true
    this.handle(from, message)
    if ("blocked" in message && message.blocked !== undefined && message.isRetry) this.listener().onRepeat(message)
  }

  private onView(reply: Protocol.StoreReply<V> & { readonly _tag: "View" }): void {
    const { env: { reads }, link: { failing }, peers: { isHost, others, sickness } } = this
    this.env.timelines.rules.hasJoined = true
    if (this.state.isBeat) {
      const names = failing.map(({ epoch, partition, sequence }) => `${partition}/${epoch}/${sequence}`)
      // An idle host would look healthy to a failing one, although a table may be out of reach for both.
      if (isHost && (others.length > 0 || reads.isUnable)) reads.probe(others.some((host) => host.isFailing))
      sickness.onRound(reads.isUnable ? [...names, "reads"] : names)
    }
    const hasNewRole = this.peers.observe(this.state)
    this.progress.onView(this.env.tasks.now(), this.state, this.peers.isServed)
    this.handle(storeId, reply)
    // A handover ends with a commit, so these would never move. The next epoch fences a commit of theirs that arrives late.
    if (sickness.cause !== undefined) { for (const { partition } of failing) this.abort(partition) }
    if (hasNewRole) this.request({ _tag: "Announce" })
  }

  private handle(from: NodeId, message: Protocol.Message<V>): void {
    this.state = this.host.onMessage(this.state, from, message, this.out)
    this.drain()
    if (message._tag === "View" && this.isBusy) this.listener().onWork()
  }

  /** A heartbeat waits for the round that runs. Otherwise each view of a slow store would come too late. */
  fire(timer: Protocol.Timer): void {
    if (timer === "beat") this.isBeatDue = this.link.isInRound
    if (timer === "beat" ? this.isBeatDue : timer === "tick" && !Host.needsTick(this.state)) return
    this.state = this.host.onTimer(this.state, timer, this.out)
    this.drain()
  }

  /** Ticks before its time, so that a start and a handover do not wait for the clock. */
  hurry(): void {
    if (this.isTickDue) return
    this.isTickDue = true
    this.env.tasks.soon(() => {
      this.isTickDue = false
      this.fire("tick")
    })
  }

  /** Begins a round soon, after the one that runs. */
  refresh(): void {
    if (this.isRoundDue) return
    this.isRoundDue = true
    this.env.tasks.soon(() => this.beginDueRound())
  }

  private beginDueRound(): void {
    if (!this.isRoundDue || this.link.isInRound) return
    this.isRoundDue = false
    this.request({ _tag: "Announce" })
  }

  afterSlice(hasBacklog: boolean): void {
    this.gathering.onSlice(hasBacklog)
    this.flush()
  }

  /**
   * Commits the steps that wait, unless too many commits run. A second commit waits for a turn of the event loop without work.
   * So a busy node makes few large commits, and one that waits for a slow store loses no time.
   */
  private flush(): void {
    if (!this.isFlushDue || !this.link.canCommit || this.gathering.isWaiting) return
    const { hasWorked } = this
    this.hasWorked = false
    if (this.link.isCommitting && hasWorked && ++this.gatheredTurns <= maxGatheredTurns) return this.scheduleFlush()
    this.gatheredTurns = 0
    this.gathering.onCommit()
    this.isFlushDue = false
    this.fire("flush")
  }

  private scheduleFlush(): void {
    this.isFlushDue = true
    if (this.isFlushScheduled || !this.link.canCommit) return
    this.isFlushScheduled = true
    this.env.tasks.soon(() => {
      this.isFlushScheduled = false
      this.flush()
    })
  }

  private send(to: NodeId, message: Protocol.Message<V>): void {
    if (message._tag === "Coordinate") {
      this.progress.onRound(this.env.tasks.now())
      return this.link.ask({
        ...message,
        writes: [...message.writes, ...this.peers.writes(this.state, message.writes)]
      })
    }
    if (to === storeId) return this.link.ask(message as Protocol.StoreRequest<V>) // the protocol sends nothing else there
    if (message._tag === "Call" && message.session !== this.state.session) this.listener().onActorSend(message)
    const isLocal = to === this.env.store.node
    if (!isLocal && this.endpoint?.reachable(to) !== true) {
      if (message._tag === "Call") this.noteUnreachable(to)
      return
    }
    if (!isLocal) this.unreachable.delete(to)
    const ready = this.prepare(message as Protocol.PeerMessage<V>) // nor anything else to a node
    if (ready === undefined) return
    if (isLocal) this.receive(to, ready)
    else this.endpoint!.send(to, ready)
  }

  /** A node that has left is unreachable until the next view. */
  private noteUnreachable(node: NodeId): void {
    const { settings, tasks } = this.env
    if (this.unreachable.size >= 1_000) this.unreachable.clear()
    const since = this.unreachable.get(node) ?? tasks.now()
    this.unreachable.set(node, since)
    if (tasks.now() - since >= settings.lostAfter / 2) {
      tasks.warn(`node ${node}`, `${node} owns actors, and cannot be reached`)
    }
  }

  /** Returns a message with its present terms, or undefined if it must not leave. */
  private prepare(message: Protocol.PeerMessage<V>): Protocol.PeerMessage<V> | CallWithTerms | undefined {
    if (message._tag !== "Call") return message
    const principal = this.principals.get(message.body)
    const isSend = message.session !== this.state.session
    if (isSend && principal === undefined) return message
    const terms: Terms | undefined = isSend ? {} : this.listener().onSend(message)
    if (terms === undefined) return undefined
    const { _tag, after, body, epoch, floor, isRetry, partition, sentAt, sequence, session } = message
    const { blocked } = terms
    const { holder } = principal ?? terms
    const timeout = principal === undefined ? terms.timeout : principal.deadline - this.env.tasks.now()
    const call = { _tag, partition, epoch, session, sequence, floor, after, sentAt, isRetry, body, timeout, blocked }
    return holder === undefined ? call : { ...call, holder }
  }
}
