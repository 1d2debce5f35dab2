/**
 * Puts a layer between a protocol and its network, which converts or drops messages.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Immediate, Outbox, Protocol, RequestId, Vocabulary } from "../../../../../core/Protocol.js"

/** The vocabulary of a protocol with other messages. */
export interface Relayed<P extends Vocabulary, M> extends Vocabulary {
  readonly state: P["state"]
  readonly message: M
  readonly timer: P["timer"]
  readonly request: P["request"]
  readonly reply: P["reply"]
  readonly event: P["event"]
  readonly record: P["record"]
  readonly durable: P["durable"]
}

/** The functions for messages return `undefined` to drop the message. */
export interface Relay<P extends Vocabulary, M> {
  readonly outgoing: (to: NodeId, message: P["message"]) => M | undefined
  readonly incoming: (state: P["state"], from: NodeId, message: M) => P["message"] | undefined
  /** Returns the number by which the delay of a timer is multiplied. */
  readonly timerFactor?: (timer: P["timer"]) => number
}

export const relayed = <P extends Vocabulary, M>(inner: Protocol<P>, relay: Relay<P, M>): Protocol<Relayed<P, M>> => {
  const { onDurable, onRequest, onTimer } = inner
  const outbox = new Relaying<P, M>(relay)
  return {
    name: inner.name,
    ...(inner.durable === undefined ? {} : { durable: { empty: inner.durable.empty, fold: inner.durable.fold } }),
    start: (self, durable, out) => inner.start(self, durable, outbox.over(out)),
    onMessage: (state, from, given, out) => {
      const message = relay.incoming(state, from, given)
      return message === undefined ? state : inner.onMessage(state, from, message, outbox.over(out))
    },
    ...(onTimer === undefined ? {} : { onTimer: (state, timer, out) => onTimer(state, timer, outbox.over(out)) }),
    ...(onRequest === undefined
      ? {}
      : { onRequest: (state, id, request, out) => onRequest(state, id, request, outbox.over(out)) }),
    ...(onDurable === undefined
      ? {}
      : { onDurable: (state, durable, out) => onDurable(state, durable, outbox.over(out)) })
  }
}

/** All steps share this outbox, over the present one of the driver. */
class Relaying<P extends Vocabulary, M> implements Outbox<P> {
  private out: Outbox<Relayed<P, M>> | undefined
  readonly now: Immediate<P> = {
    send: (to, message) => this.sendBy(this.driver.now, to, message),
    reply: (id, reply) => this.driver.now.reply(id, reply),
    emit: (event) => this.driver.now.emit(event)
  }

  constructor(private readonly relay: Relay<P, M>) {}

  over(out: Outbox<Relayed<P, M>>): Outbox<P> {
    this.out = out
    return this
  }

  private get driver(): Outbox<Relayed<P, M>> {
    return this.out!
  }

  private sendBy(sender: Pick<Outbox<Relayed<P, M>>, "send">, to: NodeId, given: P["message"]): void {
    const message = this.relay.outgoing(to, given)
    if (message !== undefined) sender.send(to, message)
  }

  send(to: NodeId, message: P["message"]): void {
    this.sendBy(this.driver, to, message)
  }
  persist(record: P["record"]): void {
    this.driver.persist(record)
  }
  setTimer(timer: P["timer"], min: number, max?: number): void {
    const factor = this.relay.timerFactor?.(timer) ?? 1
    if (factor === 1) this.driver.setTimer(timer, min, max)
    else this.driver.setTimer(timer, Math.ceil(factor * min), max && Math.ceil(factor * max))
  }
  cancelTimer(timer: P["timer"]): void {
    this.driver.cancelTimer(timer)
  }
  reply(id: RequestId, reply: P["reply"]): void {
    this.driver.reply(id, reply)
  }
  emit(event: P["event"]): void {
    this.driver.emit(event)
  }
  choose(n: number, label: string): number {
    return this.driver.choose(n, label)
  }
}
