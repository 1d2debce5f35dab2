/** The consensus algorithms as foundations. */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { createPrivateKey, createPublicKey } from "node:crypto"
import * as MultiPaxos from "../../../src/services/consensus/MultiPaxos.js"
import * as Pbft from "../../../src/services/consensus/Pbft.js"
import * as Raft from "../../../src/services/consensus/Raft.js"
import type { Foundation, Run, Start } from "../Workload.js"

/** The largest error in the speed of a clock, as a fraction. */
export const maxDrift = 0.02

const optionsOf = ({ configuration }: Run, { cluster, node, nodes }: Start) => ({
  ...configuration.options,
  cluster,
  node,
  nodes
})

const minority = (members: number): number => Math.floor((members - 1) / 2)

export const raft: Foundation = {
  name: "raft",
  rareEvents: [],
  states: ["whole", "pages", "pages", "packed", "disk", "disk"],
  excludes: [],
  draw: (run) =>
    Effect.sync(() => {
      const electionTimeout = run.configuration.tempo
      const timing = {
        electionTimeout,
        heartbeatInterval: Math.floor(electionTimeout / run.draws.between(3, 4)),
        clockDrift: run.allows("leader leases") ? 3 * maxDrift : undefined
      }
      return {
        layer: (start) =>
          Raft.layer({
            ...optionsOf(run, start),
            ...timing,
            joins: start.joins
          }),
        losses: minority
      }
    })
}

export const multiPaxos: Foundation = {
  name: "multi-paxos",
  rareEvents: [],
  states: raft.states,
  excludes: ["joining by itself"],
  draw: (run) =>
    Effect.sync(() => {
      const { configuration: { nodes, tempo }, draws } = run
      const patience = draws.between(1, 3)
      const commit = draws.between(1, nodes.length)
      // each start checks the quorums against its list of members
      const isFlexible = run.allows("flexible quorums") && !run.allows("members") && !run.allows("restore")
      const quorums = isFlexible ? { commit, elect: nodes.length + 1 - commit } : undefined
      if (isFlexible) run.used("flexible quorums")
      const beatInterval = Math.ceil(tempo / (patience + 1))
      return {
        layer: (start) =>
          MultiPaxos.layer({ ...optionsOf(run, start), joins: start.joins !== false, beatInterval, patience, quorums }),
        losses: (members) => isFlexible ? 0 : minority(members)
      }
    })
}

export const pbft: Foundation = {
  name: "pbft",
  rareEvents: [],
  states: ["whole", "pages", "packed"],
  excludes: ["members", "leadership transfer", "restore", "upgrade", "wrong store"],
  draw: (run) =>
    Effect.sync(() => {
      const { nodes, tempo } = run.configuration
      const publicKeys = Object.fromEntries(nodes.map((node) => [node, keysOf(node).publicKey]))
      const isSigning = run.draws.chance(0.1) // signatures take most of the time of such a run
      const authenticationOf = (node: string): Pbft.Authentication => {
        const keys = { privateKey: keysOf(node).privateKey, publicKeys }
        const secrets = Object.fromEntries(nodes.map((peer) => [peer, [node, peer].sort().join()]))
        return isSigning ? { _tag: "Ed25519", ...keys } : { _tag: "Hmac", ...keys, secrets }
      }
      return {
        layer: (start) =>
          Pbft.layer({ ...optionsOf(run, start), patience: 2 * tempo, authentication: authenticationOf(start.node) }),
        losses: (members) => Math.floor((members - 1) / 3)
      }
    })
}

/** What precedes the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410). */
const keyHead = Buffer.from("302e020100300506032b657004220420", "hex")

const keys = new Map<string, ReturnType<typeof Pbft.generateKeys>>()

/** The keys follow from the name of the node, because random ones would make the runs of a seed differ. */
const keysOf = (node: string): ReturnType<typeof Pbft.generateKeys> => {
  const known = keys.get(node)
  if (known !== undefined) return known
  const key = createPrivateKey({ key: Buffer.concat([keyHead, Buffer.alloc(32, node)]), format: "der", type: "pkcs8" })
  const pair = {
    privateKey: key.export({ type: "pkcs8", format: "pem" }).toString(),
    publicKey: createPublicKey(key).export({ type: "spki", format: "pem" }).toString()
  }
  keys.set(node, pair)
  return pair
}
