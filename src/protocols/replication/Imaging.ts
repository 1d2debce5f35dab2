/**
 * A replicated state machine combined with the application that makes its snapshots (`Limits.snapshotsBy`), as one
 * `Protocol`.
 *
 * The checker and the simulator use it, so they see the whole system. In production the application encodes and
 * restores images outside the protocol step (`services/consensus/internal/replica/snapshot/writer` and `restoring`).
 *
 * The application answers every question, at any later time, unless the node crashes first. It may answer twice, and
 * for an index that the protocol did not ask about. It may be unable to restore an image. It may also request a
 * snapshot of everything that was applied, as it does before a stop, while it makes an image; that image then comes too
 * late.
 *
 * @since 0.2.0
 */
import type { Millis, Outbox, Protocol, RequestId, Vocabulary } from "../../core/Protocol.js"
import { requestId } from "../../core/Protocol.js"
import type {
  Arrived,
  Image,
  SnapshotLost,
  SnapshotMade,
  SnapshotReply,
  SnapshotRestored,
  StateMachine,
  TakeSnapshot
} from "./Types.js"

/**
 * The vocabulary of a protocol whose application makes and restores the images of snapshots.
 *
 * @since 0.2.0
 * @category models
 */
export interface Imaged<S, R> extends Vocabulary {
  readonly state: {
    readonly due: { readonly index: number; readonly image: Image<S, R> } | undefined
    readonly arrived: Arrived<{ readonly index: number; readonly data: Uint8Array }> | undefined
  }
  readonly timer: "image" | "restore" | Vocabulary["timer"]
  readonly request: SnapshotMade | TakeSnapshot | SnapshotRestored<S, R> | SnapshotLost | Vocabulary["request"]
  readonly reply: SnapshotReply | Vocabulary["reply"]
}

/** The id of the application's requests. No client has this id. */
const own: RequestId = requestId(0, 0xffffffff)

/**
 * Combines the protocol with an application that makes and restores its images. The application answers within `within`
 * milliseconds.
 *
 * @since 0.2.0
 * @category transformers
 */
export const imaging = <S, R, P extends Imaged<S, R>>(
  protocol: Protocol<P>,
  { decode, encode }: Pick<StateMachine<S, never, R>, "decode" | "encode">,
  within: Millis
): Protocol<P> => {
  const { onDurable, onMessage, onRequest, onTimer, start } = protocol
  /** Asks the application if a step made a snapshot due, or if a snapshot arrived in it. */
  const after = (before: P["state"] | undefined, state: P["state"], out: Outbox<P>): P["state"] => {
    if (state.due !== undefined && state.due !== before?.due) out.setTimer("image", 1, within)
    if (state.arrived !== undefined && state.arrived !== before?.arrived) out.setTimer("restore", 1, within)
    return state
  }
  const answer = (state: P["state"], out: Outbox<P>): P["state"] => {
    const { due } = state
    if (due === undefined || onRequest === undefined) return state
    const { image, index } = due
    const unheard = withoutOwn(out)
    const made = (index: number): SnapshotMade => ({ _tag: "SnapshotMade", index, data: encode(image) })
    const manner = out.choose(4, "image")
    const ready = manner === 1
      ? onRequest(state, own, made(index + 1), unheard)
      : manner === 3
      ? onRequest(state, own, { _tag: "TakeSnapshot" }, unheard)
      : state
    const done = onRequest(ready, own, made(index), unheard)
    return manner === 2 ? onRequest(done, own, made(index), unheard) : done
  }
  /** Returns `undefined` for bytes that a Byzantine node invented. */
  const readable = (data: Uint8Array): Image<S, R> | undefined => {
    try {
      return decode(data)
    } catch {
      return undefined
    }
  }
  const restore = (state: P["state"], out: Outbox<P>): P["state"] => {
    const { arrived } = state
    if (arrived === undefined || onRequest === undefined) return state
    const { data, index } = arrived.snapshot
    const unheard = withoutOwn(out)
    const manner = out.choose(4, "restoration")
    if (manner === 3) return onRequest(state, own, { _tag: "SnapshotLost", index }, unheard)
    const image = readable(data)
    if (image === undefined) return onRequest(state, own, { _tag: "SnapshotLost", index }, unheard)
    const restored = (index: number): SnapshotRestored<S, R> => ({
      _tag: "SnapshotRestored",
      index,
      image,
      data: encode(image)
    })
    const ready = manner === 1 ? onRequest(state, own, restored(index + 1), unheard) : state
    const done = onRequest(ready, own, restored(index), unheard)
    return manner === 2 ? onRequest(done, own, restored(index), unheard) : done
  }
  return {
    ...protocol,
    start: (self, durable, out) => after(undefined, start(self, durable, out), out),
    onMessage: (state, from, message, out) => after(state, onMessage(state, from, message, out), out),
    onTimer: (state, timer, out) =>
      timer === "image"
        ? after(state, answer(state, out), out)
        : timer === "restore"
        ? after(state, restore(state, out), out)
        : after(state, onTimer?.(state, timer, out) ?? state, out),
    ...(onRequest && { onRequest: (state, id, request, out) => after(state, onRequest(state, id, request, out), out) }),
    ...(onDurable && { onDurable: (state, durable, out) => after(state, onDurable(state, durable, out), out) })
  }
}

/** An outbox that drops the answers to the application. */
const withoutOwn = <P extends Vocabulary>(out: Outbox<P>): Outbox<P> => {
  const reply = (to: Pick<Outbox<P>, "reply">): Outbox<P>["reply"] => (id, reply) => {
    if (id !== own) to.reply(id, reply)
  }
  return {
    send: (to, message) => out.send(to, message),
    reply: reply(out),
    emit: (event) => out.emit(event),
    now: {
      send: (to, message) => out.now.send(to, message),
      reply: reply(out.now),
      emit: (event) => out.now.emit(event)
    },
    persist: (record) => out.persist(record),
    setTimer: (timer, min, max) => out.setTimer(timer, min, max),
    cancelTimer: (timer) => out.cancelTimer(timer),
    choose: (n, label) => out.choose(n, label)
  }
}
