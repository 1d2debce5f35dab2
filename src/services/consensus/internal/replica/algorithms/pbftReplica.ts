/**
 * PBFT below a replica: its configuration, its codecs, its seals, and the status that follows from its states.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import { type Codec, CodecError, encodeSync } from "../../../../../network/Codec.js"
import type { NetworkService } from "../../../../../network/Network.js"
import * as Config from "../../../../../protocols/pbft/Config.js"
import { lastIndexOf } from "../../../../../protocols/pbft/Executing.js"
import { isMoot } from "../../../../../protocols/pbft/Ordering.js"
import * as Protocol from "../../../../../protocols/pbft/Pbft.js"
import type { Evidence, Message, Order, Pbft } from "../../../../../protocols/pbft/Types.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import type { Algorithm } from "../algorithm.js"
import { type Batch, batchCodec, type Results, resultsCodec, type Versioned } from "../batch.js"
import type { Capacity } from "../client/Capacity.js"
import { Guard } from "../repair/Guard.js"
import { PagedImages } from "../snapshot/pagedImages.js"
import { executorOf } from "../upgrade/executor.js"
import { SchemaReader } from "../upgrade/schemaReader.js"
import { isUntagged } from "../upgrade/SchemaTags.js"
import type { Keys } from "./identity.js"
import { identify } from "./identity.js"
import { inParts } from "./messageParts.js"
import { withBacklog } from "./pbftBacklog.js"
import { durableCodec, messageCodec, recordCodec } from "./pbftCodec.js"
import { leadershipOf } from "./pbftLeadership.js"
import { PbftReadiness } from "./pbftReadiness.js"
import type { Sealed, SealedVocabulary } from "./seals.js"
import { sealed, sealedCodec } from "./seals.js"

/** The settings of PBFT, with all defaults filled. */
export interface PbftSettings {
  readonly node: NodeId
  readonly nodes: ReadonlyArray<NodeId>
  readonly cluster: string
  readonly faults: number
  readonly patience: number
  readonly snapshotEvery: number
  readonly pagedImageBytes: number
  readonly loadedStateBytes: number
  readonly keys: Keys
}

/** A message with its own signature or digest needs no seal, even if another node forwards it. */
const needsSeal = ({ _tag }: Message<unknown>): boolean =>
  _tag === "Commit" || _tag === "Reply" || _tag === "Status" || _tag === "Executed"

/** More than a signature with its signer needs, or a proposal. */
const statementBytes = 1_024

/** The limit of a batch counts only its commands. In a smaller message the signatures of its orders may not fit. */
const roomyBytes = 524_288

/** A new view has the view changes of a quorum, each with a certificate for each batch of the window. */
export const withLongMessages = (network: NetworkService, { nodes, snapshotEvery }: PbftSettings): NetworkService => {
  const isTight = (network.maxMessageBytes ?? Infinity) < roomyBytes
  const tags = new Set(["ViewChange", "NewView", ...isTight ? ["PrePrepare", "Fetched"] : []])
  return inParts(network, {
    nodes,
    maxBytes: Math.max(2 * roomyBytes, (2 * snapshotEvery + 1) * (nodes.length + 1) ** 2 * statementBytes),
    mayBeLong: (message) => {
      const sent = message as Sealed<Message<unknown>> // the other messages of a replica have no tag
      return sent._tag === "Open" && tags.has(sent.message._tag)
    }
  })
}

/** The journal keeps commands for a while after their checkpoint, so a release that lacks one cannot start on it. */
const advised = <S, C, R>(batches: Codec<Batch<C>>, written: SchemaReader<S, C, R>): Codec<Batch<C>> => ({
  ...batches,
  decode: (reader) => {
    try {
      return batches.decode(reader)
    } catch (error) {
      if (!(error instanceof CodecError) || written.previous === undefined) throw error
      const reason = `the Schema of this release cannot read a command in the journal (${error.reason}). Start this ` +
        "node with the release that it had before"
      throw new CodecError({ reason, offset: -1 })
    }
  }
})

/** Takes the orders after the last checkpoint. Throws `CodecError` if this release must not execute them again. */
const prepareReplay = <S, C, R>(written: SchemaReader<S, C, R>, orders: ReadonlyArray<Order<Batch<C>>>): void => {
  const { classGuard, cleanStop, machine, outcomes, previous, schemaTags } = written
  const commands = orders.flatMap(({ operation, origin }) =>
    operation._tag === "Command" ? { ...operation, origin } : []
  )
  const hasUntagged = commands.some(({ command, sequence }) => isUntagged(command, sequence))
  schemaTags?.assertStartable(machine.name, previous, hasUntagged || cleanStop.earlier?.hadUntaggedMember === true)
  if (previous !== undefined && commands.some(({ command }) => command.size > 0)) classGuard.assertReplayable(previous)
  outcomes.clear()
  const note = outcomes.readAhead(0)
  for (const { command, origin } of commands) note(command, 0, origin)
}

export const pbft = <S, C, R>(
  { cluster, faults, keys, loadedStateBytes, node, nodes, pagedImageBytes, patience, snapshotEvery }: PbftSettings,
  machine: Machine<S, C, R>,
  onEvidence: (evidence: Evidence) => void,
  { limits, size }: Capacity
): Algorithm<SealedVocabulary<Pbft<Versioned<S>, Batch<C>, Results<R>>>> => {
  const command = batchCodec(machine.command)
  const results = resultsCodec(machine.result)
  const message = messageCodec(command)
  const checkpointAfter = (index: number): number => {
    const sequence = Math.floor(index / (config.maxBatch * nodes.length))
    return lastIndexOf(config, Math.ceil(sequence / snapshotEvery) * snapshotEvery)
  }
  const written: SchemaReader<S, C, R> = new SchemaReader(machine, {
    signers: { node, nodes, faults, checkpointAfter }
  })
  const journaled = advised(command, written)
  const identity = identify(node, nodes, keys, `${cluster}/${machine.name}`)
  const images = new PagedImages(pagedImageBytes, loadedStateBytes)
  const guard = new Guard<S>()
  const config = Config.make<Versioned<S>, Batch<C>, Results<R>>({
    machine: guard.machine(executorOf(written, { size, images })),
    snapshotsBy: "application",
    authenticator: identity,
    nodes,
    faults,
    patience,
    statusInterval: Math.max(1, patience / 5),
    maxStatusGap: 32,
    checkpointEvery: snapshotEvery,
    maxBatchBytes: limits.messageBytes,
    maxAppliedBytes: limits.stepBytes,
    imageChunk: limits.chunkBytes,
    maxImageBytes: limits.snapshotBytes,
    sizeOf: ({ bytes }) => bytes.length,
    encodeCommand: ({ bytes }) => bytes,
    encodeResult: (result) => encodeSync(results, result)
  })
  const protocol = withBacklog(Protocol.protocol(config), config, (one) => encodeSync(message, one).length)
  const readiness = new PbftReadiness(config.quorum, faults)
  return {
    name: faults === Math.floor((nodes.length - 1) / 3) ? "pbft" : `pbft with f = ${faults}`,
    protocol: sealed(readiness.protocol(guard.protocol(protocol)), {
      codec: message,
      needsSeal,
      // an answer refers to a request of its receiver, and could be mistaken for an answer to another node's request
      isForAll: ({ _tag }) => keys.secrets === undefined && _tag !== "Reply",
      isMoot,
      seal: (to, body) => identity.seal(to, body),
      isSealed: (from, isForAll, body, seal) => identity.isSealed(from, isForAll, body, seal)
    }),
    onLoss: faults > 0
      ? { _tag: "Tolerate", faults }
      : { _tag: "Stop", advice: "begin a new cluster, because with f = 0 no replica may forget what it has signed" },
    codecs: {
      message: written.signed(sealedCodec(message)),
      record: recordCodec(journaled),
      durable: durableCodec(journaled)
    },
    layout: written,
    recovered: (durable) => {
      if (durable.image !== undefined || durable.slots.length === 0) written.initial.reset()
      prepareReplay(written, durable.slots.flatMap(({ batches }) => batches).flatMap(({ batch }) => batch))
      return durable
    },
    covered: ({ checkpoint, image }) => image === undefined ? 0 : lastIndexOf(config, checkpoint.sequence),
    checkpointed: ({ durable }) => lastIndexOf(config, durable.checkpoint.sequence),
    replacedAt: (event) => event._tag === "StateInstalled" ? lastIndexOf(config, event.sequence) : undefined,
    hasExecutedAll: ({ durable: { checkpoint, slots }, executed }) =>
      executed >= checkpoint.sequence &&
      slots.slice(executed - checkpoint.sequence).every(({ batches }) => batches.length === 0),
    images,
    guard,
    leadership: (state) => leadershipOf(config, state),
    quorum: config.quorum,
    lacksState: readiness.lacksState,
    isSelfChecking: true,
    measuresSilence: (timer) => timer === "progress",
    progress: (state) => ({
      commitIndex: state.applied,
      members: nodes.map((one) => ({ node: one, role: "voter" as const })),
      peers: []
    }),
    onEvent: (event) => {
      if (event._tag === "Evidence") onEvidence(event.evidence)
      if (event._tag === "CheckpointStable") written.outcomes.guesses.settle(lastIndexOf(config, event.sequence))
    }
  }
}
