/**
 * Planted bugs for any replicated log: wrong handling of a snapshot that has arrived, while the application has not
 * restored its image.
 *
 * @since 0.2.0
 */
import type { Outbox, Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Arrived } from "../../../protocols/replication/Types.js"

interface Kept {
  readonly index: number
  readonly data: Uint8Array
}

interface Receiving<Snapshot extends Kept> extends Vocabulary {
  readonly state: { readonly arrived: Arrived<Snapshot> | undefined; readonly durable: Vocabulary["durable"] }
  readonly record:
    | { readonly _tag: "Snapshot"; readonly snapshot: Snapshot; readonly floor: number }
    | Vocabulary["record"]
}

/**
 * Writes the snapshot as soon as it has arrived, which cuts the log, and continues with the state from before.
 *
 * @internal
 */
export const writesAtArrival = <Snapshot extends Kept, P extends Receiving<Snapshot>>(
  protocol: Protocol<P>
): Protocol<P> => ({
  ...protocol,
  onMessage: (state, from, message, out) => {
    const next = protocol.onMessage(state, from, message, out)
    const { arrived } = next
    if (arrived === undefined || arrived === state.arrived) return next
    const { snapshot } = arrived
    const record = { _tag: "Snapshot", snapshot, floor: snapshot.index } as const
    out.persist(record)
    return { ...next, durable: protocol.durable!.fold(next.durable, record) }
  }
})

/**
 * Tells the sender that the snapshot is installed as soon as it has arrived. `acknowledgement` returns the message that
 * replaces the answer of the node.
 *
 * @internal
 */
export const acknowledgesAtArrival =
  <P extends Receiving<Kept>>(acknowledgement: (message: P["message"], index: number) => P["message"]) =>
  (protocol: Protocol<P>): Protocol<P> => ({
    ...protocol,
    onMessage: (state, from, message, out) => {
      let index: number | undefined
      const send = (to: Pick<Outbox<P>, "send">): Outbox<P>["send"] => (id, answer) =>
        to.send(id, index === undefined ? answer : acknowledgement(answer, index))
      const hasty: Outbox<P> = {
        persist: (record) => out.persist(record),
        setTimer: (timer, min, max) => out.setTimer(timer, min, max),
        cancelTimer: (timer) => out.cancelTimer(timer),
        reply: (id, reply) => out.reply(id, reply),
        emit: (event) => out.emit(event),
        choose: (n, label) => out.choose(n, label),
        send: send(out),
        now: {
          send: send(out.now),
          reply: (id, reply) => out.now.reply(id, reply),
          emit: (event) => {
            if (isArrival(event)) index = event.index
            out.now.emit(event)
          }
        }
      }
      return protocol.onMessage(state, from, message, hasty)
    }
  })

const isArrival = (event: unknown): event is { readonly index: number } =>
  typeof event === "object" && event !== null && "_tag" in event && event._tag === "SnapshotArrived"
