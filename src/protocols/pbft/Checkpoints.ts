/**
 * Checkpoints. One that a quorum has signed moves the watermarks, and everything below it can be deleted (paper section
 * 4.3).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import type { SnapshotMade } from "../replication/Types.js"
import { isSigned, textOf } from "./Certificates.js"
import type { Config } from "./Config.js"
import { statementOf } from "./Digests.js"
import { requestImage } from "./Images.js"
import type { Draft, Out } from "./Node.js"
import { accuse, broadcast, copy, persist } from "./Node.js"
import type { Checkpoint, Message, State } from "./Types.js"

/**
 * The number of signed checkpoints to keep for each replica. A replica can be this far ahead, and cannot fill the
 * memory.
 */
const keptOfOne = 3

type Signed = State<never, never, never>["checkpoints"][number]

/**
 * Signs the state of this replica if the sequence that was just executed ends with a checkpoint. The signature waits
 * until the state has a digest.
 *
 * @internal
 */
export const signCheckpoint = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const own = { sequence: draft.executed, digest: undefined, asked: undefined }
  const image = { state: draft.machine, sessions: draft.sessions }
  if (config.snapshotsBy === "protocol") {
    const data = config.machine.encode(image)
    draft.images = [...draft.images, { ...own, image: undefined, data }]
    signState(config, draft, own.sequence, config.authenticator.hash(data), out)
  } else {
    draft.images = [...draft.images, { ...own, image, data: undefined }]
    requestImage(config, draft, out)
  }
}

const signState = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  sequence: number,
  digest: string,
  out: Out<S, C, R>
): void => {
  const signature = config.authenticator.sign(textOf(statementOf({ sequence, digest })))
  draft.images = draft.images.map((own) => own.sequence === sequence ? { ...own, digest } : own)
  note(draft, { signer: draft.self, sequence, digest, signature })
  broadcast(config, draft, { _tag: "Checkpoint", sequence, digest, signature }, out)
  if (draft.transfer !== undefined) adopt(config, draft, draft.transfer.checkpoint, out)
  stabilise(config, draft, out)
}

/**
 * Handles the image that the application has made, with its digest.
 *
 * @internal
 */
export const onSnapshotMade = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  id: RequestId,
  { data, digest, index }: SnapshotMade,
  out: Out<S, C, R>
): State<S, C, R> => {
  const own = state.images.find(({ sequence }) => sequence === index)
  if (state.due?.index !== index || own === undefined || digest === undefined) {
    out.now.reply(id, { _tag: "SnapshotUnwanted" })
    return state
  }
  const draft = copy(state)
  draft.due = undefined
  draft.images = state.images.map((one) => one === own ? { ...own, data, asked: id } : one)
  signState(config, draft, index, digest, out)
  requestImage(config, draft, out)
  return draft
}

const note = <S, C, R>(draft: Draft<S, C, R>, signed: Signed): void => {
  const isOfSigner = (one: Signed) => one.signer === signed.signer
  const own = [...draft.checkpoints.filter(isOfSigner), signed]
    .sort((a, b) => a.sequence - b.sequence).slice(-keptOfOne)
  draft.checkpoints = [...draft.checkpoints.filter((one) => !isOfSigner(one)), ...own]
    .sort((a, b) => a.signer < b.signer ? -1 : a.signer > b.signer ? 1 : a.sequence - b.sequence)
}

/** Makes the highest checkpoint stable that a quorum has signed. */
const stabilise = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  let best: Checkpoint | undefined
  for (const { digest, sequence } of draft.checkpoints) {
    if (best !== undefined && sequence <= best.sequence) continue
    const alike = draft.checkpoints.filter((one) => one.sequence === sequence && one.digest === digest)
    if (!config.rules.isStable(config.quorum, alike, digest)) continue
    best = { sequence, digest, vouchers: alike.map(({ signature, signer }) => ({ signer, signature })) }
  }
  if (best !== undefined) adopt(config, draft, best, out)
}

/**
 * Handles the signature of another replica under its state.
 *
 * @internal
 */
export const onCheckpoint = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  { digest, sequence, signature }: Extract<Message<C>, { readonly _tag: "Checkpoint" }>,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (sequence <= state.durable.checkpoint.sequence || sequence % config.checkpointEvery !== 0) return state
  const statement = statementOf({ sequence, digest, signature })
  const known = state.checkpoints.find((one) => one.signer === from && one.sequence === sequence)
  if (known !== undefined) {
    const one = statementOf(known)
    if (known.digest !== digest) accuse(config, { _tag: "Equivocation", signer: from, one, other: statement }, out)
    return state
  }
  if (!isSigned(config, from, statement)) return state
  const draft = copy(state)
  note(draft, { signer: from, sequence, digest, signature })
  stabilise(config, draft, out)
  return draft
}

/**
 * Accepts a proved checkpoint. The watermarks move if this replica has its state. Otherwise the state will be fetched,
 * unless execution reaches it first.
 *
 * @internal
 */
export const adopt = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  checkpoint: Checkpoint,
  out: Out<S, C, R>
): void => {
  const { sequence } = checkpoint
  if (sequence <= draft.durable.checkpoint.sequence) return
  const own = draft.images.find((one) => one.sequence === sequence && one.digest === checkpoint.digest)
  if (own?.data !== undefined) return moveTo(config, draft, checkpoint, own.data, out)
  // a replica that fetches or restores a state installs it first; otherwise it would never catch up with a busy cluster
  if (draft.arrived !== undefined || (draft.transfer?.age ?? 0) > 0) return
  if (draft.transfer !== undefined && draft.transfer.checkpoint.sequence >= sequence) return
  draft.transfer = { checkpoint, source: 0, received: 0, chunks: [], isMoving: false, age: 0 }
  requestImage(config, draft, out)
}

/**
 * Moves the low watermark to a checkpoint whose state this replica has.
 *
 * @internal
 */
export const moveTo = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  checkpoint: Checkpoint,
  image: Uint8Array,
  out: Out<S, C, R>
): void => {
  const { sequence } = checkpoint
  draft.votes = draft.votes.slice(sequence - draft.durable.checkpoint.sequence)
  persist(config, draft, { _tag: "Stable", checkpoint, image }, out)
  for (const { asked, data, sequence: at } of draft.images) {
    if (asked === undefined || at > sequence) continue
    if (data === image) out.reply(asked, { _tag: "SnapshotKept" })
    else out.now.reply(asked, { _tag: "SnapshotUnwanted" })
  }
  draft.images = draft.images.filter((one) => one.sequence > sequence)
  draft.checkpoints = draft.checkpoints.filter((one) => one.sequence > sequence)
  if (draft.transfer !== undefined && draft.transfer.checkpoint.sequence <= sequence) draft.transfer = undefined
  if (draft.arrived !== undefined && draft.arrived.snapshot.index <= sequence) draft.arrived = undefined
  if (draft.due !== undefined && draft.due.index <= sequence) draft.due = undefined
  requestImage(config, draft, out)
  if (draft.queue.length > 0) out.setTimer("propose", 0)
  out.now.emit({ _tag: "CheckpointStable", sequence })
}
