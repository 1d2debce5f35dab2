/**
 * The simulated clients. Each does one thing at a time. An answer that arrives after its client gave up is counted as
 * late and dropped.
 *
 * @internal
 */
import type { Digest } from "../../../core/Canonical.js"
import type { Choice } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { RequestId, Vocabulary } from "../../../core/Protocol.js"
import { requestId } from "../../../core/Protocol.js"
import type { FaultPlan } from "../Faults.js"
import type { Client, ClientApi, Session } from "../Scenario.js"
import type { Limits } from "./Limits.js"
import { Mark } from "./marks.js"
import type { SimulatedNode } from "./Node.js"

/** The functions of the cluster that clients use. */
export interface Host<P extends Vocabulary> {
  readonly nodes: ReadonlyArray<SimulatedNode<P>>
  readonly now: number
  readonly closing: boolean
  /** Whether each node numbers its own requests, as a running node does. Otherwise the numbers are unique in the run. */
  readonly numbersPerNode: boolean
  readonly plan: FaultPlan
  readonly limits: Limits
  readonly bursts: { request(): void }
  readonly counters: { lateReplies: number }
  readonly digest: Digest
  at(delay: number, run: () => void): void
}

/** The number of pauses of each client that `hurry` shortens. Later ones are whole, which bounds the cost of a run. */
const hurriedPauses = 16

/** The microseconds for which a node may work on a request that it has answered at once. */
const afterwork = 100_000

/** @internal */
export class Clients<P extends Vocabulary> {
  /** The microseconds that a millisecond of a client's first pauses takes. */
  readonly pace: number = 1_000
  /** The time at which all clients begin. */
  readonly start: number = 0
  /**
   * The client that waits for each request, by node. Requests that a crash ended remain until their client gives up.
   */
  private readonly waiting: ReadonlyArray<Map<RequestId, Caller<P>>>
  /** The time of the last request, by node. Only the seeds that count work after an answer have it. */
  private readonly askedAt: Map<SimulatedNode<P>, number> | undefined
  private sequence = 0
  private readonly sequences = new Map<string, number>()

  constructor(
    private readonly host: Host<P>,
    private readonly session: Session<P>,
    choice: Choice,
    /** The nodes that are not Byzantine. Protocols guarantee nothing to clients of the others. */
    readonly honest: ReadonlyArray<NodeId>
  ) {
    this.waiting = host.nodes.map(() => new Map())
    if (host.plan.hurry > 0) {
      const own = choice.fork("hurry")
      this.pace = [10, 2, 50][own.below(3, "pace")]!
      // some protocols are not ready before an election
      this.start = own.below(3, "late") === 2 ? own.below(1_000, "start") * 1_000 : 0
      if (own.below(2, "afterwork") === 1) this.askedAt = new Map()
    }
    session.clients.forEach((make, i) => new Caller(host, this, make, choice.fork(`client-${i}`), i))
  }

  /** Passes a node's answer to the client. Answers to unknown or finished requests are counted. */
  reply(node: SimulatedNode<P>, id: RequestId, reply: P["reply"]): void {
    const waiting = this.waiting[node.index]!
    const caller = waiting.get(id)
    if (caller === undefined) {
      this.host.counters.lateReplies++
      return
    }
    waiting.delete(id)
    this.host.digest.int(Mark.reply | node.index << 12).number(id)
    this.session.onReply?.(node.id, id, reply)
    caller.answer(reply, node.current)
  }

  /** Delivers a request to a node if the node is up. Returns the id of the request. */
  ask(caller: Caller<P>, node: SimulatedNode<P>, request: P["request"]): RequestId {
    const id = this.host.numbersPerNode ? this.nextAt(node) : requestId(0, this.sequence++)
    this.waiting[node.index]!.set(id, caller)
    this.host.digest.int(Mark.request | node.index << 12).number(id)
    this.session.onRequest?.(node.id, id, request, caller.index)
    this.askedAt?.set(node, this.host.now)
    this.host.bursts.request()
    node.request(id, request)
    return id
  }

  private nextAt({ incarnation, index }: SimulatedNode<P>): RequestId {
    const key = `${index} ${incarnation}`
    const sequence = this.sequences.get(key) ?? 0
    this.sequences.set(key, sequence + 1)
    return requestId(Math.ceil(incarnation / 2), sequence) // a simulated node also counts its crashes
  }

  /** Returns whether a node serves a request: a client waits for its answer, or has just asked it. */
  isServedBy(node: SimulatedNode<P>): boolean {
    return this.waiting[node.index]!.size > 0 || this.host.now < (this.askedAt?.get(node) ?? -Infinity) + afterwork
  }

  forget(node: SimulatedNode<P>, id: RequestId): void {
    this.waiting[node.index]!.delete(id)
  }
}

/**
 * One client and its last request. Its events are identified by their times, so that a request needs no closure: an
 * event with another time belongs to an earlier request.
 */
class Caller<P extends Vocabulary> {
  private readonly client: Client<P>
  private to: SimulatedNode<P> | undefined
  private request: P["request"] | undefined
  private id: RequestId | undefined
  private reply: P["reply"] | undefined
  private state: P["state"] | undefined
  /**
   * The times at which the request arrives, the client gives up, and the answer arrives. Infinity if this will not
   * happen.
   */
  private arrives = Infinity
  private ends = Infinity
  private answered = Infinity
  /** The microseconds after which the client gives up, and the incarnation of the node that has the request. */
  private timeout = 0
  private incarnation = 0
  private pauses = 0

  constructor(
    private readonly host: Host<P>,
    private readonly all: Clients<P>,
    make: (api: ClientApi<P>) => Client<P>,
    private readonly choice: Choice,
    readonly index: number
  ) {
    this.client = make({
      nodes: all.honest,
      ask: (to, request, timeout) => this.ask(to, request, timeout),
      mayAsk: (id) => !host.limits.isPatient || host.nodes.some((node) => node.id === id && node.isUp),
      sleep: (millis) => this.sleep(Math.max(1, millis) * (this.pauses++ < hurriedPauses ? all.pace : 1_000)),
      choose: (n, label) => choice.below(n, label),
      isClosing: () => host.closing
    })
    this.sleep(all.start + 1 + choice.below(1000, "first"))
  }

  private sleep(micros: number): void {
    const { host } = this
    host.at(host.limits.delay(host.now, micros, "between"), this.onWake)
  }

  private ask(to: NodeId, request: P["request"], timeout: number): void {
    const { host } = this
    this.forget()
    this.to = host.nodes.find(({ id }) => id === to)
    this.request = request
    this.answered = Infinity
    this.timeout = timeout * 1000
    this.wait()
    const drawn = 50 + this.choice.below(500, "ask")
    const delay = host.limits.isPatient ? 0 : drawn // the node must not crash before the request arrives
    this.arrives = host.now + delay
    host.at(delay, this.onArrival)
  }

  private wait(): void {
    this.ends = this.host.now + this.timeout
    this.host.at(this.timeout, this.onEnd)
  }

  answer(reply: P["reply"], state: P["state"] | undefined): void {
    this.reply = reply
    this.state = state
    this.answered = this.host.now + 100
    this.host.at(100, this.onAnswer)
  }

  private forget(): void {
    if (this.id !== undefined && this.to !== undefined) this.all.forget(this.to, this.id)
    this.id = undefined
  }

  private readonly onWake = (): void => this.client.onWake()

  private readonly onArrival = (): void => {
    if (this.host.now !== this.arrives) return
    this.arrives = Infinity
    if (this.to?.isUp !== true) return
    this.incarnation = this.to.incarnation
    this.id = this.all.ask(this, this.to, this.request)
  }

  private readonly onAnswer = (): void => {
    if (this.host.now === this.answered) this.settle(this.reply, this.state)
  }

  private readonly onEnd = (): void => {
    const { all, host, to } = this
    if (host.now !== this.ends) return
    const mayAnswer = to?.incarnation === this.incarnation && all.honest.includes(to.id)
    if (host.limits.isPatient && (mayAnswer || this.answered !== Infinity)) this.wait()
    else this.settle(undefined, undefined)
  }

  private settle(reply: P["reply"] | undefined, state: P["state"] | undefined): void {
    this.forget()
    this.arrives = Infinity
    this.ends = Infinity
    this.answered = Infinity
    this.client.onReply(reply, state)
  }
}
