/**
 * The transfer of a state to a replica whose missing batches were removed. A stable checkpoint certifies the state, so
 * a source that lies is found out.
 *
 * A transfer that has begun outlasts later checkpoints: the source keeps the image, and only the source can replace it.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import { join } from "../replication/Images.js"
import type { Image, SnapshotLost, SnapshotRestored } from "../replication/Types.js"
import { moveTo } from "./Checkpoints.js"
import type { Config } from "./Config.js"
import { execute, lastIndexOf, resume } from "./Executing.js"
import { isComparing, requestImage } from "./Images.js"
import { isBusy } from "./internal/pacing.js"
import type { Draft, Out } from "./Node.js"
import { copy, keepPatience, oldest, sayWhere } from "./Node.js"
import type { Checkpoint, Message, State, Transfer } from "./Types.js"

type Msg<C, Tag extends string> = Extract<Message<C>, { readonly _tag: Tag }>

/** The number of status timers after which the first source is too slow. */
const patienceWithSource = 256

/** The number of status timers without a request after which a source no longer keeps an image. */
const patienceWithReceiver = 8

/** Whether a transfer of this age needs another source. Each further source has as much time as all before it. */
const isTimeUp = (age: number): boolean => age >= patienceWithSource && (age & (age - 1)) === 0 // a power of two

/**
 * Continues a paused transfer, with the next source if the last one sent nothing. A source that is too slow is replaced
 * too, even if the application already fetches or restores its state.
 *
 * @internal
 */
export const goOn = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { transfer } = draft
  if (transfer === undefined || isComparing(config, draft)) return
  // it has executed its whole window, and may continue when its own image is made
  if (draft.due !== undefined && draft.executed === draft.durable.checkpoint.sequence + config.window) return
  const { isMoving, source } = transfer
  const older = { ...transfer, age: transfer.age + 1 }
  if (isTimeUp(older.age)) return tryNext(config, draft, older, out)
  if (draft.arrived !== undefined) {
    draft.transfer = older
    return
  }
  // if all sources have seemed silent, the links may be slow, and each further request would make that worse
  const patience = Math.min(2 * config.maxStatusGap - 1, 4 ** Math.floor(source / (config.voters.length - 1)))
  const silence = isMoving ? 0 : (transfer.silence ?? 0) + 1
  const isOver = silence >= patience
  draft.transfer = { ...older, isMoving: false, silence: isOver ? 0 : silence, source: isOver ? source + 1 : source }
  if (isOver) ask(config, draft, draft.transfer, out)
}

/** Returns one of the other replicas. */
const sourceOf = <S, C, R>({ voters }: Config<S, C, R>, self: NodeId, { source }: Transfer): NodeId | undefined =>
  voters.filter((voter) => voter !== self)[source % (voters.length - 1)]

const ask = <S, C, R>(
  config: Config<S, C, R>,
  { self }: Draft<S, C, R>,
  transfer: Transfer,
  out: Out<S, C, R>
): void => {
  const source = sourceOf(config, self, transfer)
  if (source === undefined) return
  out.now.send(source, { _tag: "FetchImage", sequence: transfer.checkpoint.sequence, offset: transfer.received })
}

/**
 * Starts the transfer again if this newer checkpoint comes from the source, which then lacks the requested image.
 *
 * @internal
 */
export const followSource = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  from: NodeId | undefined,
  checkpoint: Checkpoint,
  out: Out<S, C, R>
): void => {
  const { arrived, self, transfer } = draft
  if (transfer === undefined || transfer.checkpoint.sequence >= checkpoint.sequence) return
  if (arrived !== undefined || from !== sourceOf(config, self, transfer)) return
  draft.transfer = { ...transfer, checkpoint, received: 0, chunks: [] }
  requestImage(config, draft, out)
  if (!isComparing(config, draft)) ask(config, draft, draft.transfer, out)
}

/**
 * Drops the images that their receivers no longer request.
 *
 * @internal
 */
export const ageLoans = <S, C, R>(draft: Draft<S, C, R>): void => {
  // on a slow link, the last part may still be under way
  const patienceWith = (node: NodeId) => isBusy(draft, node) ? patienceWithSource : patienceWithReceiver
  draft.lent = draft.lent.flatMap((one) => one.idle < patienceWith(one.node) ? [{ ...one, idle: one.idle + 1 }] : [])
}

/**
 * Sends the part of an image that another replica requests, and keeps the image for the further parts. A replica that
 * has only a newer image says so, and begins to send that one: it may be gone before the next request arrives.
 *
 * @internal
 */
export const onFetchImage = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { offset, sequence }: Msg<C, "FetchImage">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { checkpoint, image } = state.durable
  const send = (via: Pick<Out<S, C, R>, "send">, sequence: number, data: Uint8Array, offset: number) => {
    const end = offset + config.imageChunk
    // beyond the end it is empty, and tells the other replica the true size
    via.send(from, { _tag: "Image", sequence, size: data.length, offset, data: data.subarray(offset, end) })
    const others = state.lent.filter(({ node }) => node !== from)
    const draft = copy(state)
    draft.lent = end < data.length ? [...others, { node: from, sequence, data, idle: 0 }] : others
    return draft
  }
  const data = checkpoint.sequence === sequence
    ? image
    : [...state.lent, ...state.images].find((one) => one.sequence === sequence)?.data
  if (data !== undefined && offset >= 0) return send(out.now, sequence, data, offset)
  if (checkpoint.sequence <= sequence || image === undefined) return state
  out.send(from, { _tag: "Stable", checkpoint })
  return send(out, checkpoint.sequence, image, 0)
}

/**
 * Handles a part of an image. The complete image is accepted only if it matches the checkpoint.
 *
 * @internal
 */
export const onImage = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { data, offset, sequence, size }: Msg<C, "Image">,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { transfer } = state
  if (transfer === undefined || transfer.checkpoint.sequence !== sequence) return state
  if (from !== sourceOf(config, state.self, transfer) || state.arrived !== undefined) return state
  if (offset !== transfer.received || size > config.maxImageBytes) return state
  const received = offset + data.length
  const draft = copy(state)
  if (received > size || (data.length === 0 && size > 0)) { // this source or an earlier one lied about the size
    tryNext(config, draft, transfer, out)
    return draft
  }
  const next: Transfer = { ...transfer, received, chunks: [...transfer.chunks, data], isMoving: true }
  draft.transfer = next
  if (received < size) ask(config, draft, next, out)
  else install(config, draft, next, out)
  return draft
}

/** The image is complete. Compares it with the checkpoint, or asks the application to do so. */
const install = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  transfer: Transfer,
  out: Out<S, C, R>
): void => {
  const { checkpoint: { digest, sequence: index }, chunks, received } = transfer
  const data = join(chunks, received)
  const from = sourceOf(config, draft.self, transfer)
  if (config.snapshotsBy === "application" && from !== undefined) {
    draft.transfer = { ...transfer, chunks: [] }
    draft.arrived = { snapshot: { index, data }, layout: undefined, from }
    return out.now.emit({ _tag: "SnapshotArrived", index, data, layout: undefined, from, digest })
  }
  if (!config.rules.isImage(config.authenticator.hash(data), digest)) return tryNext(config, draft, transfer, out)
  take(config, draft, transfer.checkpoint, config.machine.decode(data), data, out)
}

/** A source lied or was too slow, so the transfer starts again with another source. */
const tryNext = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  transfer: Transfer,
  out: Out<S, C, R>
): void => {
  draft.arrived = undefined
  draft.transfer = { ...transfer, source: transfer.source + 1, received: 0, chunks: [], isMoving: true }
  ask(config, draft, draft.transfer, out)
}

/**
 * Handles the report of the application that it has restored the state of another replica, or could not. The state is
 * accepted only if its digest is that of the checkpoint.
 *
 * @internal
 */
export const onRestoration = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  id: RequestId,
  restored: SnapshotRestored<S, R> | SnapshotLost,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { arrived, transfer } = state
  if (arrived?.snapshot.index !== restored.index || transfer === undefined) {
    out.now.reply(id, { _tag: "SnapshotUnwanted" })
    return state
  }
  const draft = copy(state)
  const { checkpoint } = transfer
  if (isComparing(config, state)) { // it has executed that far meanwhile, and must not go back
    out.now.reply(id, { _tag: "SnapshotUnwanted" })
    draft.arrived = undefined
    draft.transfer = { ...transfer, received: 0 }
  } else if (
    restored._tag === "SnapshotLost" || restored.digest === undefined ||
    !config.rules.isImage(restored.digest, checkpoint.digest)
  ) {
    out.now.reply(id, { _tag: "SnapshotUnwanted" })
    tryNext(config, draft, transfer, out)
  } else {
    take(config, draft, checkpoint, restored.image, restored.data, out)
    out.reply(id, { _tag: "SnapshotKept" })
  }
  return draft
}

/** Continues with the state of a checkpoint. */
const take = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  checkpoint: Checkpoint,
  { sessions, state }: Image<S, R>,
  data: Uint8Array,
  out: Out<S, C, R>
): void => {
  const wasLost = config.machine.isLost?.(draft.machine) === true
  draft.machine = state
  draft.sessions = sessions
  draft.executed = checkpoint.sequence
  draft.applied = lastIndexOf(config, checkpoint.sequence)
  // waiting orders may be among those that were skipped; own clients will repeat them, and so will other replicas
  const before = oldest(draft.waiting)
  for (const { order } of draft.waiting) {
    if (order.origin === draft.self) out.now.reply(order.id, { _tag: "LeadershipLost" })
  }
  draft.waiting = []
  keepPatience(config, draft, before, out)
  moveTo(config, draft, checkpoint, data, out)
  out.now.emit({ _tag: "StateInstalled", sequence: checkpoint.sequence })
  if (wasLost) {
    draft.isPausing = false
    resume(config, draft, out)
  }
  execute(config, draft, out)
  // by the next status timers a busy cluster may have removed the batches that follow the checkpoint
  sayWhere(config, draft, true, out)
}
