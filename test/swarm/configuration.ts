/** Draws the thresholds of a run. Most are so small that a hundred operations cross them several times. */
import type { DiskOptions } from "../../src/lab/testing/internal/nodes/Disk.js"
import type { Portions } from "../../src/services/consensus/internal/replica/limits.js"
import type { Draws } from "./Draws.js"
import type { Configuration, Foundation, Run } from "./Workload.js"

type Allows = (feature: string) => boolean

/** The constants of the product are in seconds. A run with a slow tempo crosses them at no further cost. */
const tempos = [100, 100, 100, 200, 200, 300, 300, 300, 1_000, 2_000]

const sizes = [1, 2, 3, 3, 3, 3, 4, 4, 5]

/** A new cluster of two or three is refused. */
const sizesOfPbft = sizes.map((size) => size === 2 || size === 3 ? 4 : size)

export const names = "abcdefghijklmnopqrstuvwxyz".split("")

/** The nodes whose addresses the clients know from the start. The operator keeps one of them as a member. */
export const knownNames = ({ allows, configuration: { nodes } }: Run): ReadonlyArray<string> =>
  names.slice(0, nodes.length + (allows("members") ? 6 : 0) + (allows("restore") ? 3 : 0))

/** Draws the part of a configuration that decides which workloads fit. */
export const drawShape = (draws: Draws, foundation: Foundation): Configuration => ({
  foundation: foundation.name,
  state: draws.pick(foundation.states),
  nodes: names.slice(0, draws.pick(foundation.name === "pbft" ? sizesOfPbft : sizes)),
  tempo: draws.pick(tempos),
  options: {}
})

export const drawOptions = (
  draws: Draws,
  { state, tempo }: Configuration,
  allows: Allows
): Configuration["options"] => ({
  timeout: tempo * draws.size(2, 16),
  maxInflight: draws.size(1, 8),
  maxPending: allows("few pending calls") ? draws.size(2, 16) : undefined,
  maxCommandBytes: allows("small commands") ? draws.size(1_024, 4_096) : undefined,
  maxStateBytes: state !== "disk" && allows("quota") ? draws.size(1_200, 6_000) : undefined,
  snapshotEvery: draws.chance(0.1) ? 1_000 : draws.size(2, 32), // some runs replay their whole logs
  checkpointBytes: allows("checkpoints") ? draws.size(256, 16_384) : undefined,
  pagedImageBytes: state === "pages" || (state === "packed" && draws.chance(0.7)) ? draws.size(16, 2_048) : undefined,
  loadedStateBytes: allows("unloading") ? draws.pick([0, 1_024]) : undefined,
  watchCapacity: allows("short feeds") ? draws.size(1, 32) : undefined,
  portions: allows("small portions") ? drawPortions(draws) : undefined,
  scrubMillis: tempo * draws.fork("scrubber").size(1, 100),
  restarts: { intensity: 1_000 }
})

/** Fits the options to workloads that keep these bytes. */
export const withRoomFor = (bytes: number, { options }: Configuration): Configuration["options"] => ({
  ...options,
  maxStateBytes: options.maxStateBytes && options.maxStateBytes + bytes
})

const drawPortions = (draws: Draws): Portions => ({
  batchBytes: draws.size(32, 4_096),
  messageBytes: draws.size(64, 4_096),
  stepBytes: draws.size(16, 2_048),
  pagesBytes: draws.fork("pages").size(256, 4_096),
  chunkBytes: draws.size(256, 4_096),
  logBytes: draws.size(256, 16_384),
  tailBytes: draws.size(16, 4_096),
  heldBytes: draws.size(256, 16_384)
})

/** The limits of the network and of the disks. */
export interface Hardware extends DiskOptions {
  readonly maxMessageBytes: number | undefined
}

export const drawHardware = (draws: Draws, { tempo }: Configuration, allows: Allows): Hardware => ({
  maxMessageBytes: allows("small messages") ? draws.size(3_000, 8_192) : undefined,
  // Notes are never divided. That of Effect's cluster has 2.3 kB, and one describes all releases that have the same Schemas.
  disks: allows("small frames") ? { maxFrameBytes: draws.size(allows("upgrade") ? 4_096 : 2_560, 8_192) } : {},
  maxSyncMillis: draws.size(1, tempo / 10),
  links: { delay: { _tag: "Uniform", min: 1, max: draws.size(1, tempo / 15) } },
  states: {
    checksAtStart: draws.chance(0.5),
    collectMillis: draws.size(1, tempo),
    groupWeight: draws.size(1, 64),
    pieceBytes: draws.pick([draws.size(64, 8_192), 262_144])
  }
})
