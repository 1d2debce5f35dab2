/**
 * Ties each job to the graph and the nodes that it began with. Its task carries their checksum, and so do its messages
 * and its checkpoints. A node with another input takes no part in the job, and drops its checkpoints.
 *
 * The checksum is one more parameter. A checkpoint that 0.5.0 or an earlier release has stored has none.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import type { Graph } from "../../../../protocols/graph/Graph.js"
import type { Checkpoint, Task } from "../../../../protocols/graph/Words.js"
import type { StorageService } from "../../../../storage/Storage.js"

const parameter = "#input"

const mix = (hash: number, word: number): number => {
  const product = Math.imul(hash ^ word, 0x85ebca6b)
  return product ^ product >>> 15
}

/** The sum over the edges depends neither on their order nor on the gaps between the rows. */
const checksumOf = ({ isDirected, leaving, names, vertices }: Graph, nodes: ReadonlyArray<string>): number => {
  const { begins, ends, targets, weights } = leaving
  const words = weights && new Int32Array(weights.buffer, weights.byteOffset, 2 * weights.length)
  let sum = 0
  for (let vertex = 0; vertex < vertices; vertex++) {
    const source = mix(mix(1, vertex), 1)
    for (let edge = begins[vertex]!, end = ends[vertex]!; edge < end; edge++) {
      const hash = mix(source, targets[edge]!)
      sum = sum + mix(words === undefined ? hash : mix(mix(hash, words[2 * edge]!), words[2 * edge + 1]!), 1) | 0
    }
  }
  return createHash("sha256").update(JSON.stringify([sum, isDirected, nodes])).update(names).digest().readUInt32LE()
}

export class Input {
  private readonly checksum: number
  /** Whether the journal was begun with other nodes, or for a graph of another size. */
  private hasChanged = false

  constructor(graph: Graph, nodes: ReadonlyArray<string>) {
    this.checksum = checksumOf(graph, nodes)
  }

  stamped({ name, parameters }: Task): Task {
    return { name, parameters: { ...parameters, [parameter]: this.checksum } }
  }

  /** Returns the task as its caller gave it, or undefined if it is for another input. */
  accepted({ name, parameters: { [parameter]: checksum = this.checksum, ...parameters } }: Task): Task | undefined {
    return checksum === this.checksum ? { name, parameters } : undefined
  }

  readonly usable = (checkpoints: ReadonlyArray<Checkpoint>): ReadonlyArray<Checkpoint> =>
    checkpoints.filter(({ job }) => {
      const checksum = job.task.parameters[parameter]
      return checksum === undefined ? !this.hasChanged : checksum === this.checksum
    })

  /** The header of the journal names the first input, and cannot change. So a later one opens it under that name. */
  storage(storage: StorageService): StorageService {
    return {
      ...storage,
      open: (options) =>
        Effect.catchTag(storage.open(options), "StorageForeign", ({ found }) => {
          this.hasChanged = true
          return storage.open({ ...options, cluster: found.cluster })
        })
    }
  }
}
