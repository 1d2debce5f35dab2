/**
 * Writes the first data of a member of a new cluster that begins with a state. Each member gets the same state, as the
 * snapshot of the first log entry. The nodes start from these data as from their own.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Vocabulary } from "../../../../core/Protocol.js"
import { pieceBytes } from "../../../../node/internal/Fragments.js"
import { firstIdentity } from "../../../../node/internal/identity/open.js"
import { framesBeside, Pieces } from "../../../../node/internal/Pieces.js"
import type { Remembering } from "../../../../protocols/replication/Origin.js"
import { Storage } from "../../../../storage/Storage.js"
import type { StorageError } from "../../../../storage/StorageError.js"
import type { ServiceHeader } from "../../../internal/backup.js"
import type { OpenAlgorithm, Settings } from "./algorithm.js"
import { imageCodec } from "./batchMachine.js"
import type { Machine } from "./machine.js"
import { clusterOf } from "./nodeOptions.js"
import { withOrigin } from "./origin.js"
import type { Making } from "./snapshot/writer.js"

type Founder = Pick<Settings, "cluster" | "node" | "nodes">

/**
 * Writes the data. `fill` is called when the storage is open, and returns the state with the number of commands that
 * produced it. With `source`, the data continue those of another machine.
 */
export const found = <S, C, R, P extends Vocabulary, E>(
  settings: Founder,
  machine: Machine<S, C, R>,
  algorithm: OpenAlgorithm<S, C, R, P>,
  fill: Effect.Effect<{ readonly state: S; readonly revision: number }, E>,
  source?: ServiceHeader
): Effect.Effect<void, E | StorageError, Storage> =>
  Effect.scoped(Effect.gen(function*() {
    const { founded, images, layout, name } = algorithm
    const { codecs } = withOrigin(algorithm, settings)
    const { node, nodes } = settings
    const cluster = clusterOf(settings, machine)
    const storage = yield* Storage
    const journal = yield* storage.open({ node, cluster, journal: machine.name })
    yield* images.open(journal)
    if (machine.disk !== undefined) yield* machine.disk.open(journal, node)
    const { revision, state } = yield* fill
    if (machine.disk !== undefined) yield* machine.disk.restored
    const { isVersionAssumed, schemaHistory: texts = [layout.text], schemas = layout.text, version = 1 } = source ?? {}
    const image = {
      state: { state, revision, version, ...isVersionAssumed && { isAssumed: true as const } },
      sessions: []
    }
    const making = images.make(imageCodec(machine, { texts, learn: () => {} }), image, schemas, {
      expected: Infinity,
      isAllowed: true
    })
    const made = yield* finishing(making)
    const durable: Remembering<P>["durable"] = {
      origin: { _tag: "Origin", algorithm: name, nodes, layout: schemas, layouts: texts },
      inner: founded(nodes, made.data, source?.term)
    }
    // as a running node does: the first frame has the layout, and a checkpoint does not contain the origin
    const origin = framesBeside<Remembering<P>>(codecs, durable, pieceBytes(storage))
    for (const frame of origin) yield* journal.append(frame)
    yield* journal.checkpoint(new Pieces(codecs.durable, durable), origin.length)
    for (const frame of origin) yield* journal.append(frame)
    yield* journal.append(yield* firstIdentity(journal))
    made.release()
  }))

/** Makes an image without pauses: this process has nothing else to do. */
const finishing = <A>(making: Making<A>): Effect.Effect<A, StorageError> =>
  Effect.gen(function*() {
    for (;;) {
      const step = making.next()
      if (step.done === true) return step.value
      if (step.value !== undefined) yield* step.value as Effect.Effect<void, StorageError> // of the pages
    }
  })
