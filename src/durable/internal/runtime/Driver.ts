/**
 * Runs `protocols/durable-actors` on a network and a store. It keeps no journal, so it needs no `ProtocolNode`. A handler
 * runs at once. Its events and its messages to this node follow in order, after the input that is being handled.
 */
import * as Effect from "effect/Effect"
import { Ring } from "../../../actor/internal/Ring.js"
import type { NodeId } from "../../../core/NodeId.js"
import { requestId } from "../../../core/Protocol.js"
import type { Endpoint } from "../../../network/Network.js"
import * as Host from "../../../protocols/durable-actors/Host.js"
import type { Batch, View } from "../../../protocols/durable-actors/Rows.js"
import {
  type Call,
  type Event,
  isDurable,
  loadedTables,
  type Message,
  type Out,
  type PeerMessage,
  type Request,
  type State,
  type StoreRequest,
  type Timer
} from "../../../protocols/durable-actors/Types.js"
import { stored } from "../rows/records.js"
import type { ActorStoreService } from "../stores/types.js"
import { allRows, type Reads } from "./Reads.js"
import type { Tasks } from "./Tasks.js"

type V = Uint8Array

/** No node has this id, because it has a control character. */
const storeId = "\0store" as NodeId

/** Maximum number of commits in flight. While they run, the next one grows. */
const maxCommits = 2

export const lostAfterRounds = 5

export interface Listener {
  readonly onEvent: (event: Event<V>) => void
  /** A call of this node is about to leave, so it may be executed. Returns false if it must not. */
  readonly onSend: (call: Call<V>) => boolean
}

const unused = (): never => {
  throw new Error("the protocol of durable actors does not use this effect")
}

export class Driver {
  state: State<V>
  endpoint: Endpoint<PeerMessage<V>> | undefined = undefined
  commits = 0
  /** When the store last refused a batch for lack of room, on the monotonic clock. */
  fullAt = -Infinity
  /** The partitions whose refused batch had work that returns by itself, such as a send. `Hosting` takes them out. */
  readonly overflowed = new Set<number>()
  private readonly host: Host.Host<V>
  private readonly out: Out<V>
  private readonly later = new Ring<() => void>()
  private depth = 1
  private isFlushDue = false
  private isFlushScheduled = false
  private isTickDue = false
  private isBeatDue = false
  /** What the store is working on. The protocol repeats its requests, and these are not sent twice. */
  private runningCommits = 0
  private runningRounds = 0
  private readonly runningBatches = new Set<Batch<V>>()
  private readonly runningLoads = new Set<number>()
  /** Batches that a failed attempt may have written. */
  private readonly uncertain = new WeakSet<Batch<V>>()

  constructor(
    private readonly store: ActorStoreService,
    private readonly tasks: Tasks,
    private readonly reads: Reads,
    private readonly listener: Listener,
    start: { readonly isHost: boolean; readonly incarnation: number }
  ) {
    this.host = Host.protocol<V>({
      store: storeId,
      partitions: store.partitions,
      isHost: start.isHost,
      lostAfterRounds,
      beats: 2 ** 30,
      minResendTicks: 2,
      maxResendTicks: 10,
      maxCommitBytes: store.maxCommitBytes,
      sizeOf: (value) => value.length,
      encode: stored.encode,
      decode: stored.decode
    })
    this.out = {
      send: (to, message) => this.later.push(() => this.send(to, message)),
      emit: (event) => this.later.push(() => listener.onEvent(event)),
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

  /** Runs what the handlers have left to do. */
  private drain(): void {
    if (this.depth > 0) return
    this.depth++
    for (let next = this.later.shift(); next !== undefined; next = this.later.shift()) this.tasks.guard(next)
    this.depth--
  }

  request(request: Request<V>): void {
    this.state = this.host.onRequest(this.state, requestId(0, 0), request, this.out)
    this.drain()
  }

  receive(from: NodeId, message: Message<V>): void {
    this.state = this.host.onMessage(this.state, from, message, this.out)
    this.drain()
  }

  /** A heartbeat waits for the round that runs. Otherwise each view of a slow store would come too late. */
  fire(timer: Timer): void {
    if (timer === "beat") this.isBeatDue = this.runningRounds > 0
    if (timer === "beat" ? this.isBeatDue : timer === "tick" && !Host.needsTick(this.state)) return
    this.state = this.host.onTimer(this.state, timer, this.out)
    this.drain()
  }

  /** Ticks before its time, so that a start and a handover do not wait for the clock. */
  hurry(): void {
    if (this.isTickDue) return
    this.isTickDue = true
    this.tasks.soon(() => {
      this.isTickDue = false
      this.fire("tick")
    })
  }

  private scheduleFlush(): void {
    this.isFlushDue = true
    if (this.isFlushScheduled || this.runningCommits >= maxCommits) return
    this.isFlushScheduled = true
    this.tasks.soon(() => {
      this.isFlushScheduled = false
      this.isFlushDue = false
      this.fire("flush")
    })
  }

  private send(to: NodeId, message: Message<V>): void {
    if (to === storeId) return this.ask(message as StoreRequest<V>) // the protocol sends nothing else there
    const isLocal = to === this.store.node
    if (!isLocal && this.endpoint?.reachable(to) !== true) {
      if (message._tag === "Call") this.tasks.warn(`node ${to}`, `${to} owns actors, and cannot be reached`)
      return
    }
    if (message._tag === "Call" && message.session === this.state.session && !this.listener.onSend(message)) return
    if (isLocal) this.receive(to, message)
    else this.endpoint!.send(to, message as PeerMessage<V>) // nor anything else to a node
  }

  private ask(request: StoreRequest<V>): void {
    switch (request._tag) {
      case "Commit":
        return this.commit(request.batches.filter((batch) => !this.runningBatches.has(batch)))
      case "Load":
        return this.load(request.partition, request.epoch)
      case "Coordinate":
        this.runningRounds++
        this.tasks.run(this.store.coordinate(request.writes, request.claims), (exit) => {
          this.runningRounds--
          if (exit._tag === "Failure") this.reads.report(exit.cause)
          else this.observe(request.round, exit.value)
          if (this.isBeatDue) this.fire("beat")
        })
    }
  }

  private observe(round: number, view: View<V>): void {
    const { routes } = this.state
    if (round === this.state.round && routes.some(({ epoch }, i) => view.partitions[i]!.epoch < epoch)) {
      this.tasks.warn("older", "the store has lost data that this node has seen; restore them, or restart all nodes")
    } else this.receive(storeId, { _tag: "View", round, view })
  }

  private commit(batches: ReadonlyArray<Batch<V>>): void {
    if (batches.length === 0) return
    this.commits++
    this.runningCommits++
    for (const batch of batches) this.runningBatches.add(batch)
    this.tasks.run(this.store.commit(batches), (exit) => {
      this.runningCommits--
      for (const batch of batches) this.runningBatches.delete(batch)
      if (this.isFlushDue) this.scheduleFlush()
      if (exit._tag === "Failure") {
        for (const batch of batches) this.uncertain.add(batch)
        return this.reads.report(exit.cause)
      }
      if (exit.value.includes("Full")) {
        this.fullAt = this.tasks.now()
        this.tasks.warn("full", "the store is full, and refuses steps that make it grow")
      }
      const results = batches.map((batch, i) => {
        const verdict = exit.value[i] === "Full" && this.uncertain.has(batch) ? "Fenced" : exit.value[i]!
        if (verdict === "Full" && this.hasOwnWork(batch)) this.overflowed.add(batch.partition)
        return { partition: batch.partition, epoch: batch.epoch, sequence: batch.sequence, verdict }
      })
      this.receive(storeId, { _tag: "Results", results })
    })
  }

  private hasOwnWork({ partition }: Batch<V>): boolean {
    const steps = this.state.owned[partition]?.inFlight?.steps ?? []
    return steps.some(({ answer, ticket, writes }) =>
      ticket > 0 && writes.length > 0 && (answer === undefined || isDurable(answer.delivery.call.session))
    )
  }

  private load(partition: number, epoch: number): void {
    if (this.runningLoads.has(partition)) return
    this.runningLoads.add(partition)
    const { store } = this
    const ranges = loadedTables.map((table) => ({ table, partition, after: "", before: undefined, limit: 1_000 }))
    const tables = Effect.flatMap(store.scan(ranges), (pages) =>
      Effect.forEach(pages, ({ hasMore, rows }, i) => {
        const table = loadedTables[i]!
        const rest = hasMore ? allRows(store, table, partition, { after: rows.at(-1)?.[0] ?? "" }) : Effect.succeed([])
        return Effect.map(rest, (more) => [...rows, ...more].map(([key, value]) => ({ table, key, value })))
      }))
    this.tasks.run(tables, (exit) => {
      this.runningLoads.delete(partition)
      if (exit._tag === "Failure") this.reads.report(exit.cause)
      else this.receive(storeId, { _tag: "Loaded", partition, epoch, rows: exit.value.flat() })
    })
  }
}
