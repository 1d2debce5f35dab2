/**
 * A node with locks, over TCP and files, for any process. The resource that the locks protect is in the process of the
 * test.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { join } from "node:path"
import * as NodeId from "synod/core/NodeId"
import { fromSchema } from "synod/network/Codec"
import { Network } from "synod/network/Network"
import { DistributedLock } from "synod/services/DistributedLock"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { tcp } from "../../network/support.js"

export type Ports = Record<"a" | "b" | "c", number>

/** In milliseconds. */
const lease = 2_000

/** If the machine pauses for longer than a lease, a session may end while its owner still waits. */
export const patiently = <A, E extends { readonly _tag: string }, R>(entered: Effect.Effect<A, E, R>) =>
  Effect.retry(entered, { while: ({ _tag }) => _tag === "LockUnavailable" })

export const lockNode = (node: keyof Ports, ports: Ports, folder: string) =>
  DistributedLock.layer({ lease }).pipe(
    Layer.provide(Raft.layer({ node, nodes: Object.keys(ports) })),
    Layer.provide(Storage.layerFile({ directory: join(folder, node) })),
    Layer.provideMerge(tcp(NodeId.make(node), ports)),
    Layer.build,
    Effect.map((context) => ({
      locks: Context.get(context, DistributedLock),
      network: Context.get(context, Network)
    }))
  )

/** A write of a holder, with its token. */
export const write = fromSchema(Schema.Struct({ token: Schema.BigIntFromString, value: Schema.Number }))

export const resource = "resource"
