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
import type { Client, ClientApi, Session } from "../Scenario.js"
import { Mark } from "./marks.js"
import type { SimulatedNode } from "./Node.js"

/** The functions of the cluster that clients use. */
export interface Host<P extends Vocabulary> {
  readonly nodes: ReadonlyArray<SimulatedNode<P>>
  readonly now: number
  readonly closing: boolean
  readonly counters: { lateReplies: number }
  readonly digest: Digest
  at(delay: number, run: () => void): void
}

/** @internal */
export class Clients<P extends Vocabulary> {
  /**
   * The client that waits for each request, by node. Requests that a crash ended remain until their client gives up.
   */
  private readonly waiting: ReadonlyArray<Map<RequestId, Caller<P>>>
  private sequence = 0

  constructor(
    private readonly host: Host<P>,
    private readonly session: Session<P>,
    choice: Choice,
    /** The nodes that are not Byzantine. Protocols guarantee nothing to clients of the others. */
    readonly honest: ReadonlyArray<NodeId>
  ) {
    this.waiting = host.nodes.map(() => new Map())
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
    // unique within the run, so it needs no incarnation and remains a small integer
    const id = requestId(0, this.sequence++)
    this.waiting[node.index]!.set(id, caller)
    this.host.digest.int(Mark.request | node.index << 12).number(id)
    this.session.onRequest?.(node.id, id, request, caller.index)
    node.request(id, request)
    return id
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
      sleep: (millis) => host.at(Math.max(1, millis) * 1000, this.onWake),
      choose: (n, label) => choice.below(n, label),
      isClosing: () => host.closing
    })
    host.at(1 + choice.below(1000, "first"), this.onWake)
  }

  private ask(to: NodeId, request: P["request"], timeout: number): void {
    const { host } = this
    this.forget()
    this.to = host.nodes.find(({ id }) => id === to)
    this.request = request
    this.answered = Infinity
    this.ends = host.now + timeout * 1000
    host.at(timeout * 1000, this.onEnd)
    const delay = 50 + this.choice.below(500, "ask")
    this.arrives = host.now + delay
    host.at(delay, this.onArrival)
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
    if (this.to?.isUp === true) this.id = this.all.ask(this, this.to, this.request)
  }

  private readonly onAnswer = (): void => {
    if (this.host.now === this.answered) this.settle(this.reply, this.state)
  }

  private readonly onEnd = (): void => {
    if (this.host.now === this.ends) this.settle(undefined, undefined)
  }

  private settle(reply: P["reply"] | undefined, state: P["state"] | undefined): void {
    this.forget()
    this.arrives = Infinity
    this.ends = Infinity
    this.answered = Infinity
    this.client.onReply(reply, state)
  }
}
