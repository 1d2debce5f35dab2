/**
 * The transfer of a state to a replica whose missing batches were removed. A stable checkpoint certifies the state, so
 * a source that lies is found out.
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
import { isComparing } from "./Images.js"
import type { Draft, Out } from "./Node.js"
import { copy, keepPatience, oldest, sayWhere } from "./Node.js"
import type { Checkpoint, Message, State, Transfer } from "./Types.js"

type Msg<C, Tag extends string> = Extract<Message<C>, { readonly _tag: Tag }>

/** The number of status timers after which the first source is too slow. */
const patienceWithSource = 256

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
  const { isMoving, source } = transfer
  const older = { ...transfer, age: transfer.age + 1 }
  if (isTimeUp(older.age)) return tryNext(draft, older, out)
  if (draft.arrived !== undefined) {
    draft.transfer = older
    return
  }
  draft.transfer = { ...older, isMoving: false, source: isMoving ? source : source + 1 }
  if (!isMoving) ask(draft, draft.transfer, out)
}

/** Returns one of the replicas that signed the checkpoint. */
const sourceOf = ({ checkpoint: { vouchers }, source }: Transfer): NodeId | undefined =>
  vouchers[source % vouchers.length]?.signer

const ask = <S, C, R>({ self }: Draft<S, C, R>, transfer: Transfer, out: Out<S, C, R>): void => {
  const source = sourceOf(transfer)
  if (source === undefined || source === self) return
  out.now.send(source, { _tag: "FetchImage", sequence: transfer.checkpoint.sequence, offset: transfer.received })
}

/**
 * Sends the part of an image that another replica requests. A replica with a newer image says so.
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
  const data = checkpoint.sequence === sequence
    ? image
    : state.images.find((one) => one.sequence === sequence)?.data
  if (data !== undefined && offset >= 0) {
    // beyond the end it is empty, and tells the other replica the true size
    const chunk = data.subarray(offset, offset + config.imageChunk)
    out.now.send(from, { _tag: "Image", sequence, size: data.length, offset, data: chunk })
  } else if (checkpoint.sequence > sequence) out.send(from, { _tag: "Stable", checkpoint })
  return state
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
  if (transfer === undefined || transfer.checkpoint.sequence !== sequence || from !== sourceOf(transfer)) return state
  if (state.arrived !== undefined) return state
  if (offset !== transfer.received || size > config.maxImageBytes) return state
  const received = offset + data.length
  const draft = copy(state)
  if (received > size || (data.length === 0 && size > 0)) { // this source or an earlier one lied about the size
    tryNext(draft, transfer, out)
    return draft
  }
  const next: Transfer = { ...transfer, received, chunks: [...transfer.chunks, data], isMoving: true }
  draft.transfer = next
  if (received < size) ask(draft, next, out)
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
  const from = sourceOf(transfer)
  if (config.snapshotsBy === "application" && from !== undefined) {
    draft.transfer = { ...transfer, chunks: [] }
    draft.arrived = { snapshot: { index, data }, layout: undefined, from }
    return out.now.emit({ _tag: "SnapshotArrived", index, data, layout: undefined, from, digest })
  }
  if (!config.rules.isImage(config.authenticator.hash(data), digest)) return tryNext(draft, transfer, out)
  take(config, draft, transfer.checkpoint, config.machine.decode(data), data, out)
}

/** A source lied or was too slow, so the transfer starts again with another source. */
const tryNext = <S, C, R>(draft: Draft<S, C, R>, transfer: Transfer, out: Out<S, C, R>): void => {
  draft.arrived = undefined
  draft.transfer = { ...transfer, source: transfer.source + 1, received: 0, chunks: [], isMoving: true }
  ask(draft, draft.transfer, out)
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
    tryNext(draft, transfer, out)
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
