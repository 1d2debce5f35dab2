/**
 * Keeps the messages above the high watermark of a PBFT replica, and delivers them when the watermark has moved.
 *
 * The others delete their batches at each checkpoint. So a replica that has received a state from a busy cluster can no
 * longer fetch the batches after it, and would need one state after another.
 *
 * For the protocol this is only a delay of the network: it checks each message at its delivery.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Protocol } from "../../../../../core/Protocol.js"
import type { Config } from "../../../../../protocols/pbft/Config.js"
import type { Out } from "../../../../../protocols/pbft/Node.js"
import type { Message, Pbft, State } from "../../../../../protocols/pbft/Types.js"

/** The limit for each sender, so that a faulty one displaces only its own messages. */
const maxBytes = 67_108_864

/** An allowance for the objects of a message. */
const overheadBytes = 512

/** The messages of one sender, by sequence. Beyond the limit it drops the sequences that arrived first. */
class Backlog<C> {
  private readonly held = new Map<number, { readonly messages: Array<Message<C>>; bytes: number }>()
  bytes = 0

  add(sequence: number, message: Message<C>, bytes: number): void {
    const entry = this.held.get(sequence) ?? { messages: [], bytes: 0 }
    this.held.set(sequence, entry)
    entry.messages.push(message)
    entry.bytes += bytes
    this.bytes += bytes
    while (this.bytes > maxBytes) this.take(this.held.keys().next().value!)
  }

  take(sequence: number): ReadonlyArray<Message<C>> {
    const entry = this.held.get(sequence)
    this.held.delete(sequence)
    this.bytes -= entry?.bytes ?? 0
    return entry?.messages ?? []
  }

  dropUpTo(last: number): void {
    for (const sequence of this.held.keys()) if (sequence <= last) this.take(sequence)
  }
}

/** Returns 0 for a message that never waits. */
const sequenceOf = <C>(message: Message<C>): number => {
  if (message._tag === "PrePrepare") return message.proposal.sequence
  return message._tag === "Prepare" || message._tag === "Commit" || message._tag === "Checkpoint" ? message.sequence : 0
}

/** The timer that ends a batch of inputs delivers a few sequences at a time, so that no step is long. */
export const withBacklog = <S, C, R>(
  pbft: Protocol<Pbft<S, C, R>>,
  { maxInflight, voters, window }: Config<S, C, R>,
  sizeOf: (message: Message<C>) => number
): Protocol<Pbft<S, C, R>> => {
  const backlogs = new Map<NodeId, Backlog<C>>()
  /** No message up to this sequence waits. */
  let delivered = 0
  const highOf = ({ durable }: State<S, C, R>) => durable.checkpoint.sequence + window

  const watched = (state: State<S, C, R>, out: Out<S, C, R>) => {
    if (backlogs.size > 0 && delivered < highOf(state)) out.setTimer("propose", 0)
    return state
  }

  const deliver = (before: State<S, C, R>, out: Out<S, C, R>) => {
    let state = before
    if (delivered < state.durable.checkpoint.sequence) {
      delivered = state.durable.checkpoint.sequence
      for (const backlog of backlogs.values()) backlog.dropUpTo(delivered)
    }
    for (const last = Math.min(highOf(state), delivered + maxInflight); delivered < last;) {
      delivered++
      for (const [from, backlog] of backlogs) {
        for (const message of backlog.take(delivered)) state = pbft.onMessage(state, from, message, out)
        if (backlog.bytes === 0) backlogs.delete(from)
      }
    }
    return state
  }

  return {
    ...pbft,
    start: (self, durable, out) => {
      backlogs.clear()
      return pbft.start(self, durable, out)
    },
    onMessage: (state, from, message, out) => {
      const sequence = sequenceOf(message)
      if (sequence <= highOf(state) || !voters.includes(from)) {
        return watched(pbft.onMessage(state, from, message, out), out)
      }
      if (backlogs.size === 0) delivered = highOf(state)
      const backlog = backlogs.get(from) ?? new Backlog<C>()
      backlogs.set(from, backlog)
      backlog.add(sequence, message, overheadBytes + sizeOf(message))
      return state
    },
    onTimer: (state, timer, out) =>
      watched(pbft.onTimer!(timer === "propose" && backlogs.size > 0 ? deliver(state, out) : state, timer, out), out),
    onRequest: (state, id, request, out) => watched(pbft.onRequest!(state, id, request, out), out),
    onDurable: (state, durable, out) => watched(pbft.onDurable!(state, durable, out), out)
  }
}
