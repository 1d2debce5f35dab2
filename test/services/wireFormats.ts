/** The codecs that the services have as tables, and a source of values for any of them. */
import { Buffer } from "node:buffer"
import { Log } from "../../src/core/Log.js"
import { PersistentMap } from "../../src/core/PersistentMap.js"
import type { Prng } from "../../src/core/Prng.js"
import type { Codec } from "../../src/network/Codec.js"
import { CodecError, Reader } from "../../src/network/Codec.js"
import * as Graph from "../../src/services/algorithms/internal/graph/codec.js"
import * as Commit from "../../src/services/commit/internal/codec.js"
import * as OnePhase from "../../src/services/commit/internal/onePhase.js"
import * as PaxosCommit from "../../src/services/commit/internal/paxosCommitCodec.js"
import * as ReplicatedStore from "../../src/services/commit/internal/replicatedStore.js"
import * as Store from "../../src/services/commit/internal/storeCodec.js"
import * as MultiPaxos from "../../src/services/consensus/internal/replica/algorithms/multiPaxosCodec.js"
import * as Pbft from "../../src/services/consensus/internal/replica/algorithms/pbftCodec.js"
import * as Raft from "../../src/services/consensus/internal/replica/algorithms/raftCodec.js"
import { withPieces } from "../../src/services/consensus/internal/replica/disk/messages.js"
import { withReports } from "../../src/services/consensus/internal/replica/divergence/messages.js"
import { withRepairs } from "../../src/services/consensus/internal/replica/repair/messages.js"
import { withPages } from "../../src/services/consensus/internal/replica/snapshot/pageMessages.js"

const text: Codec<string> = { encode: (value, writer) => writer.string(value), decode: (reader) => reader.string() }
const nothing: Codec<never> = { encode: () => {}, decode: (reader) => reader.fail("no side message") }

export const codecs: { readonly [name: string]: Pick<Codec<unknown>, "decode" | "encode"> } = {
  "commit messages": Commit.messageCodec,
  "commit records": Commit.recordCodec,
  "commit checkpoints": Commit.durableCodec,
  "one-phase messages": OnePhase.codec,
  "Paxos Commit messages": PaxosCommit.messageCodec,
  "Paxos Commit records": PaxosCommit.recordCodec,
  "Paxos Commit checkpoints": PaxosCommit.durableCodec,
  "store operations": Store.operationsCodec,
  "store records": Store.recordCodec,
  "replicated store commands": ReplicatedStore.command,
  "replicated store results": ReplicatedStore.result,
  "replicated store states": ReplicatedStore.state,
  "graph messages": Graph.codecs.message,
  "graph records": Graph.codecs.record,
  "Raft messages": Raft.messageCodec(text, text, "another layout"),
  "Raft records": Raft.recordCodec(Raft.entryCodec(text)),
  "Raft checkpoints": Raft.durableCodec(Raft.entryCodec(text)),
  "Multi-Paxos messages": MultiPaxos.messageCodec(text, text),
  "Multi-Paxos records": MultiPaxos.recordCodec(MultiPaxos.entryCodec(text)),
  "Multi-Paxos checkpoints": MultiPaxos.durableCodec(MultiPaxos.entryCodec(text)),
  "PBFT messages": Pbft.messageCodec(text),
  "PBFT records": Pbft.recordCodec(text),
  "PBFT checkpoints": Pbft.durableCodec(text),
  "side messages": withRepairs(withPieces(withPages(withReports(nothing, 1))))
}

/** Makes up whatever a codec asks for. Each string is both a node id and a transaction id. */
class InventingReader extends Reader {
  constructor(private readonly random: Prng, first: number) {
    super(Uint8Array.of(first), 0, 1)
  }
  override u8(): number {
    return this.offset++ === 0 ? this.bytes[0]! : this.random.below(this.random.below(4) === 0 ? 9 : 3)
  }
  override get remaining(): number {
    return this.random.below(4)
  }
  override varint(): number {
    return this.random.below(this.random.below(4) === 0 ? 300 : 30)
  }
  override number(): number {
    return this.random.below(999) / 2
  }
  override boolean(): boolean {
    return this.random.below(3) > 0
  }
  override count(): number {
    return this.random.below(3)
  }
  override string(): string {
    return this.random.below(40) === 0 ? "" : `n:${this.random.below(9)}:${this.random.below(99)}`
  }
  override raw(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.random.below(256))
  }
  override blob(): Uint8Array {
    return this.raw(this.random.below(4))
  }
}

/** Returns the values that a codec reads from `attempts` made-up frames. */
export const valuesOf = (codec: Pick<Codec<unknown>, "decode">, random: Prng, attempts: number): Array<unknown> =>
  Array.from(
    { length: attempts },
    (_, at) => at % 2 === 0 ? random.below(22) : [0, 1, 2, 240 + random.below(13)][at % 8 >> 1]!
  )
    .flatMap((first) => {
      try {
        return [codec.decode(new InventingReader(random, first))]
      } catch (error) {
        if (error instanceof CodecError) return []
        throw error
      }
    })

/** Returns a value as JSON would hold it, with the names of its classes. */
export const plain = (value: unknown): unknown => {
  if (value === undefined) return null
  if (typeof value !== "object" || value === null) return value
  if (ArrayBuffer.isView(value)) {
    return `${value.constructor.name} ${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("hex")}`
  }
  if (value instanceof Log) return plain({ floor: value.floor, term: value.floorTerm, entries: [...value.entries()] })
  if (Array.isArray(value) || value instanceof Map || value instanceof PersistentMap) return [...value].map(plain)
  const fields = Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]))
  return value.constructor === Object ? fields : { class: value.constructor.name, ...fields }
}
