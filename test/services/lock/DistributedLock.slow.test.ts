/** The guarantees of locks, on three nodes of Raft. */
import * as Effect from "effect/Effect"
import { describeLaws } from "./lockLaws.js"
import { lockCluster } from "./lockSupport.js"

describeLaws("Raft", Effect.map(lockCluster(), ({ nodes }) => [nodes.a.locks, nodes.b.locks]))
