/**
 * The network between simulated nodes. The memory network encodes each message when it is sent. The links of
 * `FaultInjection` then decide whether and when it arrives. So a message in flight outlives its sender.
 *
 * The memory network and the links know machines by their addresses, and programs know only names (see `Routes`).
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import type { Choice } from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"
import { decodeSync, encodeSync } from "../../../../network/Codec.js"
import * as Grudge from "../../../../network/Grudge.js"
import * as Links from "../../../../network/internal/faults/links.js"
import { RawFrame } from "../../../../network/internal/memory/memory.js"
import type { DropReason, Endpoint, JoinOptions, NetworkService } from "../../../../network/Network.js"
import { messageText } from "../messageText.js"
import { delayAt, type Speed, type Speeds } from "../mixed/speeds.js"
import type { Process } from "../Process.js"
import type { Simulation } from "../Simulator.js"
import type { Timer } from "../Timers.js"
import type { Buffers } from "./Buffers.js"
import { Liar } from "./Liar.js"
import { Routes } from "./Routes.js"
import type { LinkFaults } from "./types.js"

/** The links from each sender to each receiver. */
export type Pairs = ReadonlyArray<readonly [from: NodeId, to: NodeId]>

/** A fault of some links. A later one takes precedence over an earlier one. */
export interface Disturbance {
  readonly pairs: Pairs
  readonly faults: LinkFaults | "cut"
}

/** An address that no machine has. */
const nowhere = "" as NodeId

/** The messages on a slow link, and the time at which the last message before them is due. */
interface Backlog {
  readonly after: number
  readonly timers: Set<Timer>
}

/** The receiving side of an endpoint. */
class Receiver<M> {
  isOpen = true
  private isPaused = false
  private waiting: Array<() => void> = []
  /** The bytes of each sender that are on their way to it. */
  private readonly unread = new Map<NodeId, number>()

  constructor(
    readonly process: Process,
    readonly address: NodeId,
    readonly options: JoinOptions<M>,
    private readonly buffers: Buffers
  ) {}

  /** Takes room in the buffer of a sender. A negative number gives it back. */
  occupy(from: NodeId, bytes: number): void {
    if (!this.isOpen) return
    this.unread.set(from, (this.unread.get(from) ?? 0) + bytes)
    this.buffers.of(from, this.address).add(bytes)
  }

  close(): void {
    for (const [from, bytes] of this.unread) this.occupy(from, -bytes)
    this.isOpen = false
  }

  /** Runs `deliver` in the process, after all earlier messages, when the endpoint is not paused. */
  offer(deliver: () => void): void {
    this.process.enter(() => {
      if (this.isPaused || this.waiting.length > 0) this.waiting.push(deliver)
      else if (this.isOpen) deliver()
    })
  }

  readonly pause = (): void => {
    this.isPaused = true
  }

  readonly resume = (): void => {
    if (!this.isPaused) return
    this.isPaused = false
    this.process.host.timers.after(0, () => this.process.enter(this.drain))
  }

  private readonly drain = (): void => {
    while (this.isOpen && !this.isPaused && this.waiting.length > 0) this.waiting.shift()!()
  }
}

export class Wires {
  readonly routes = new Routes()
  /** What the nodes have sent to other nodes, whether it has arrived or not. */
  readonly traffic = { messages: 0, bytes: 0 }
  /** More messages in flight than this end the run. */
  maxInFlight = Infinity
  private inFlight = 0
  /** For the address of each machine, its lies. */
  private readonly liars = new Map<NodeId, Liar>()
  /** What a liar has done to the frame that is being sent, for the trace. */
  private remark = ""
  private readonly links: Links.State
  private readonly disturbances = new Set<Disturbance>()
  private readonly backlogs = new Map<Links.Link, Backlog>()
  private readonly speeds = new Map<Links.Link, Speed>()
  /** The latest event that has lost the messages in flight on each link. Each event is a new object. */
  private readonly cuts = new Map<Links.Link, { readonly by: "partition" | "lie" }>()
  /** Closes the endpoints of a process. */
  private readonly joined = new Map<Process, Set<Effect.Effect<void>>>()

  /** `hub` delivers synchronously. */
  constructor(
    private readonly simulation: Simulation,
    private readonly hub: NetworkService,
    private readonly buffers: Buffers,
    private readonly choice: Choice,
    private readonly healthy: LinkFaults,
    private readonly speedOf: Speeds
  ) {
    this.links = new Links.State(choice, healthy, Grudge.empty)
    simulation.atEnd(() => {
      const { duplicated, lost, reordered } = this.links.stats
      if (lost > 0) simulation.faults.add("loss")
      if (duplicated > 0) simulation.faults.add("duplication")
      if (reordered > 0) simulation.faults.add("reordering")
    })
  }

  liarAt(address: NodeId): Liar {
    const liar = this.liars.get(address) ?? new Liar(this.choice.fork("lies").fork(address), this.simulation.timers)
    this.liars.set(address, liar)
    return liar
  }

  /** Adds a fault, and returns a function that ends it. */
  disturb(disturbance: Disturbance): () => void {
    for (const [from, to] of disturbance.faults === "cut" ? disturbance.pairs : []) {
      if (from !== to) this.cuts.set(this.links.link(from, to), { by: "partition" })
    }
    this.change(() => this.disturbances.add(disturbance))
    return () => this.change(() => this.disturbances.delete(disturbance))
  }

  /** Ends all faults. Returns a node whose links had one. */
  heal(): NodeId | undefined {
    const node = [...this.disturbances][0]?.pairs[0]?.[0]
    this.change(() => this.disturbances.clear())
    return node
  }

  /** Returns whether a link is cut. If so, the run has met a partition. */
  private meetsCut(from: NodeId, to: NodeId): boolean {
    const isCut = this.links.isCut(from, to)
    if (isCut) this.simulation.faults.add("partition")
    return isCut
  }

  private change(edit: () => void): void {
    const { disturbances, healthy, links } = this
    for (const { pairs } of disturbances) for (const [from, to] of pairs) links.link(from, to).faults = undefined
    edit()
    const cuts: Array<Grudge.Grudge> = []
    for (const { faults, pairs } of disturbances) {
      for (const [from, to] of pairs) {
        if (faults === "cut") cuts.push(Grudge.oneWay([to], [from]))
        else links.link(from, to).faults = { ...healthy, ...links.link(from, to).faults, ...faults }
      }
    }
    links.grudge = Grudge.union(...cuts)
    for (const [link, backlog] of this.backlogs) if (!this.isSlow(link)) this.hurry(link, backlog)
  }

  private isSlow({ faults }: Links.Link): boolean {
    return faults !== undefined && faults.delay !== this.healthy.delay
  }

  /** Sends the messages of a link that is no longer slow again. Later messages would otherwise wait behind them. */
  private hurry(link: Links.Link, { after, timers }: Backlog): void {
    this.backlogs.delete(link)
    link.lastDue = after
    for (const timer of timers) {
      const { run } = timer
      if (run !== undefined && timer.cancel()) this.delay(link, run)
    }
  }

  /** Returns the delay that the speed of a link gives. Only a uniform delay has bounds for that. */
  private delayBySpeed(link: Links.Link): number | undefined {
    const { delay } = link.faults ?? this.healthy
    if (delay?._tag !== "Uniform") return undefined
    const speed = this.speeds.get(link) ?? this.speedOf(link.from, link.to)
    this.speeds.set(link, speed)
    return delayAt(speed, delay)
  }

  /** Calls `arrive` after the delay of a link. */
  private delay(link: Links.Link, arrive: () => void): void {
    const { search, timers } = this.simulation
    const { lastDue } = link
    const millis = link.dueAt(this.links, timers.now, this.delayBySpeed(link)) - timers.now
    if (search !== undefined && millis === 0) return arrive()
    if (search !== undefined) search.hasSlowLink = true
    if (!this.isSlow(link)) return void timers.after(millis, arrive)
    this.simulation.faults.add("slow-link")
    const backlog = this.backlogs.get(link) ?? { after: lastDue, timers: new Set() }
    const timer = timers.after(millis, () => {
      backlog.timers.delete(timer)
      arrive()
    })
    backlog.timers.add(timer)
    this.backlogs.set(link, backlog)
  }

  /** Closes the endpoints that a process has left open, as the kernel closes its sockets. */
  disconnect(process: Process, address: NodeId): void {
    this.routes.setStatus(address, "down")
    for (const close of this.joined.get(process) ?? []) Effect.runSync(close)
    this.joined.delete(process)
  }

  /** Returns the network of a process. */
  networkOf(process: Process, address: NodeId): NetworkService {
    this.routes.setStatus(address, "up")
    const name = this.routes.nameOf(address)
    const own = new Set<Effect.Effect<void>>()
    this.joined.set(process, own)
    const join = <M>(options: JoinOptions<M>) =>
      Effect.flatMap(Scope.make(), (scope) =>
        Effect.suspend(() => {
          if (options.node !== name) {
            return Effect.die(new Error(`node ${name} joins the network as ${options.node}: use the same name`))
          }
          const receiver = new Receiver(process, address, options, this.buffers)
          const close: Effect.Effect<void> = Effect.sync(() => {
            receiver.close()
            own.delete(close)
            Effect.runSync(Scope.close(scope, Exit.void))
          })
          // in one step, because a kill may come between any two
          const joining = this.hub.join<M>({
            ...options,
            node: address,
            receive: (from, sent) => this.carry(from, receiver, sent),
            onDrop: (to, sent, reason) => this.onDrop(receiver, to, sent, reason)
          })
          return Effect.acquireRelease(
            Effect.suspend(() => {
              own.add(close)
              return Effect.runSyncExit(Scope.provide(joining, scope))
            }),
            () => close
          ).pipe(Effect.map((endpoint) => this.endpointOf(endpoint, receiver)))
        }))
    return { ...this.hub, join, maxMessageBytes: this.buffers.maxFrameBytes }
  }

  private endpointOf<M>(endpoint: Endpoint<M>, receiver: Receiver<M>): Endpoint<M> {
    const { address, options, pause, process, resume } = receiver
    const liar = this.liarAt(address)
    const addressOf = (name: NodeId) => this.routes.addressOf(address, name) ?? nowhere
    const wakers = new WeakMap<() => void, () => void>()
    return {
      ...endpoint,
      node: options.node,
      send: (to, message) => {
        this.simulation.noticeCaller(process)
        // the timers of the hub belong to no node
        const send = () =>
          this.simulation.within(undefined, () => {
            const target = addressOf(to)
            if (target === nowhere) options.onDrop?.(to, message, "unreachable")
            else if (liar.isLying && target !== address) this.sendLying(endpoint, receiver, target, message)
            else endpoint.send(target, message)
          })
        if (process.state === "paused") process.enter(send)
        else process.emit(send)
      },
      isBusy: (to, onDrain) => {
        const { drains, isBusy } = this.buffers.of(address, addressOf(to))
        if (!isBusy) return false
        const wake = wakers.get(onDrain) ?? (() => void this.simulation.timers.after(0, () => process.enter(onDrain)))
        wakers.set(onDrain, wake)
        drains.add(wake)
        return true
      },
      reachable: (to) => !this.meetsCut(address, addressOf(to)) && endpoint.reachable(addressOf(to)),
      isReachedBy: (from) => !this.meetsCut(addressOf(from), address) && endpoint.reachable(addressOf(from)),
      peer: (name) => endpoint.peer?.(this.routes.addressOf(address, name) ?? name),
      pause,
      resume
    }
  }

  /** Sends a message of a liar: as it is, garbled or not at all, and perhaps again later. */
  private sendLying<M>(
    endpoint: Endpoint<M>,
    { address, options, process }: Receiver<M>,
    to: NodeId,
    message: M
  ): void {
    const { routes, simulation } = this
    const liar = this.liarAt(address)
    const send = (target: NodeId, bytes: Uint8Array, remark: string) => {
      if (liar.withholds()) return this.noteLost(address, target, () => `${messageText(message)} (withheld)`)
      this.remark = remark
      endpoint.send(target, new RawFrame(bytes) as M) // the hub takes it in place of any message
      this.remark = ""
    }
    const encoded = Result.try(() => encodeSync(options.codec, message))
    if (Result.isFailure(encoded)) return endpoint.send(to, message) // the hub refuses it

    const frame = encoded.success
    const garbled = liar.garble(frame, (bytes) => Result.isSuccess(Result.try(() => decodeSync(options.codec, bytes))))
    send(to, garbled ?? frame, garbled === undefined ? "" : " (garbled)")
    liar.replay(frame, (choice) =>
      process.enter(() =>
        simulation.within(undefined, () => {
          const isPeer = (one: NodeId) =>
            one !== address && routes.addressOf(address, routes.nameOf(one)) === one && endpoint.reachable(one)
          const targets = [to, ...this.liars.keys()].filter(isPeer)
          if (targets.length > 0) send(targets[choice.below(targets.length, "receiver")]!, frame, " (replayed)")
        })
      ))
  }

  /**
   * Called when the hub drops a message. On TCP, a frame that cannot be decoded closes its connection when it arrives,
   * which loses the frames behind it.
   */
  private onDrop<M>({ address, options }: Receiver<M>, to: NodeId, message: M, reason: DropReason): void {
    if (!(message instanceof RawFrame)) return options.onDrop?.(this.routes.nameOf(to), message, reason)
    if (reason !== "malformed" || this.links.isCut(address, to)) return
    const link = this.links.link(address, to)
    this.noteLost(address, to, () => "a frame that cannot be decoded (garbled)")
    this.delay(link, () => this.cuts.set(link, { by: "lie" }))
  }

  private noteLost(from: NodeId, to: NodeId, text: () => string): void {
    const sent = this.simulation.note(from, "send", () => `to ${to}: ${text()}`)
    this.simulation.note(to, "loss", () => `from ${from}: ${text()}`, sent)
  }

  /** Takes a message from the hub, and delivers it after the delay of its link. */
  private carry<M>(from: NodeId, receiver: Receiver<M>, message: M): void {
    const { links, remark, simulation } = this
    const { timers } = simulation
    const { address: to, options: { channel = "main", receive } } = receiver
    const told = simulation.narration?.carry(from, to, channel, message)
    const text = () => `${told ?? messageText(message)} on ${channel}${remark}`
    const sent = simulation.note(from, "send", () => `to ${to}: ${text()}`)
    simulation.moments.add("send", from)
    const lose = () => void simulation.note(to, "loss", () => `from ${from}: ${text()}`, sent)
    const bytes = this.buffers.lastBytes
    const deliver = () => {
      receiver.occupy(from, -bytes)
      simulation.note(to, "receive", () => `from ${from}: ${text()}`, sent)
      simulation.moments.add("receive", to)
      try {
        receive(this.routes.nameOf(from), message)
      } catch (error) { // if the test allows it, the next message still arrives, as in every network
        receiver.process.onDefect(Cause.die(error), `the receiver of ${channel} has thrown`)
        simulation.note(to, "log", () => `the receiver of ${channel} has thrown: ${String(error)}`)
      }
    }
    const link = links.link(from, to)
    const earlierCut = this.cuts.get(link)
    const arrive = () => {
      this.inFlight--
      const cut = this.cuts.get(link)
      if (cut === earlierCut && receiver.isOpen) return receiver.offer(deliver)
      if (cut !== earlierCut && cut?.by === "partition") simulation.faults.add("partition")
      receiver.occupy(from, -bytes)
      lose()
    }
    const { search } = simulation
    const onTime = search === undefined ? arrive : () => search.transmit(`${from} -> ${to}`, text(), arrive)
    if (from === to) this.depart()
    if (from === to) return search === undefined ? void timers.after(0, arrive) : onTime()
    this.traffic.messages++
    this.traffic.bytes += bytes
    if (this.meetsCut(from, to) || link.isLost(links)) return lose()
    for (let n = link.copies(links); n > 0; n--) {
      receiver.occupy(from, bytes)
      this.depart()
      this.delay(link, onTime)
    }
  }

  private depart(): void {
    if (this.inFlight++ !== this.maxInFlight) return
    const what = `a storm of messages: more than ${this.maxInFlight} were in flight at once`
    this.simulation.fail(new Error(`${what}. Look for messages that nodes pass on without end, or lower the load`))
  }
}
