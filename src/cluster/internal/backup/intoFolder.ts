/** Writes the services of a backup into the storage of a node that begins a cluster. Further members join it. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as NodeId from "../../../core/NodeId.js"
import { type Codec, decodeSync } from "../../../network/Codec.js"
import * as Network from "../../../network/Network.js"
import { firstAlone, make as txId } from "../../../protocols/two-phase-commit/TxId.js"
import { operationsCodec } from "../../../services/commit/internal/storeCodec.js"
import * as TransactionalStore from "../../../services/commit/TransactionalStore.js"
import * as DiskMap from "../../../services/consensus/DiskMap.js"
import { multiPaxosAtRest, raftAtRest } from "../../../services/consensus/internal/replica/algorithms/storedData.js"
import { found } from "../../../services/consensus/internal/replica/bootstrap.js"
import { diskMachine } from "../../../services/consensus/internal/replica/disk/machine.js"
import type { Machine } from "../../../services/consensus/internal/replica/machine.js"
import { machine } from "../../../services/consensus/StateMachine.js"
import type { ServiceHeader } from "../../../services/internal/backup.js"
import type { Storage } from "../../../storage/Storage.js"
import type { Plan } from "../settings/plan.js"
import type { Manifest } from "./manifest.js"
import { type Bytes, forEachService } from "./states.js"

type Target = Pick<Plan, "algorithm" | "cluster" | "id">

type Written = Effect.Effect<void, { readonly message: string }, Storage>

export const restoreIntoFolder = (target: Target, manifest: Manifest, file: Bytes): Written =>
  forEachService(
    manifest,
    file,
    (header, state) =>
      (header.kind === "local store" ? localStore : header.kind === "disk" ? onDisk : inMemory)(target, header, state)
  )

/** The restore lacks the machine of the application. One without commands writes the same snapshot. */
const withoutCommands = { command: Schema.Null, result: Schema.Null }

const asWritten: Codec<ReadonlyArray<Uint8Array>> = {
  encode: (pieces, writer) => pieces.forEach((piece) => writer.raw(piece)),
  *steps(pieces, writer) {
    for (const piece of pieces) yield writer.raw(piece)
  },
  decode: (reader) => reader.fail("only the application can read its state")
}

const inMemory = (target: Target, header: ServiceHeader, state: Bytes): Written => {
  const initial: ReadonlyArray<Uint8Array> = []
  const definition = { ...withoutCommands, state: asWritten, initial, isInitialFixed: true }
  const opaque = machine(header.name, { ...definition, apply: (same) => [same, null] })
  return write(target, header, opaque, Stream.runCollect(state))
}

const onDisk = (target: Target, header: ServiceHeader, state: Bytes): Written => {
  const opaque = diskMachine(header.name, { ...withoutCommands, engine: DiskMap.engine, apply: () => null })
  const fill = Stream.runForEach(state, (piece) => opaque.initial.ledger.state.add(piece))
  return write(target, header, opaque, Effect.as(fill, opaque.initial))
}

const write = <S>(
  { algorithm, cluster, id }: Target,
  header: ServiceHeader,
  opaque: Machine<S, null, null>,
  state: Effect.Effect<S, { readonly message: string }>
): Written => {
  const node = NodeId.make(id)
  const founder = { cluster, node, nodes: [node] }
  const whole = { pagedImageBytes: Infinity, snapshotEvery: 1 }
  const fill = Effect.map(state, (filled) => ({ state: filled, revision: header.revision }))
  return algorithm === "multi-paxos"
    ? found(founder, opaque, multiPaxosAtRest(opaque, whole), fill, header)
    : found(founder, opaque, raftAtRest(opaque, whole), fill, header)
}

const localStore = ({ cluster, id }: Target, { name }: ServiceHeader, state: Bytes): Written =>
  Effect.gen(function*() {
    const store = yield* TransactionalStore.make({ cluster, name, node: id })
    const transaction = txId(NodeId.make(id), 0, firstAlone)
    yield* Stream.runForEach(state, (piece) => store.commitOnePhase!(transaction, decodeSync(operationsCodec, piece)))
  }).pipe(Effect.scoped, Effect.provide(Network.layerMemory()))
