/** The algorithms that the setting `algorithm` can choose. `ActorNode` loads this file only if that is not Raft. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Buffer } from "node:buffer"
import { createHash, createPrivateKey, createPublicKey } from "node:crypto"
import { join } from "node:path"
import * as MultiPaxos from "../../services/consensus/MultiPaxos.js"
import * as Pbft from "../../services/consensus/Pbft.js"
import { usualLostAfter } from "../../services/internal/lostAfter.js"
import { readText } from "../input/files.js"
import { problemOfKeys } from "../input/signingKeys.js"
import type { Algorithm } from "./Algorithm.js"
import { raft } from "./consensus.js"
import { refusal } from "./foundation.js"
import type { Keys, Plan } from "./settings/plan.js"
import type { InvalidSettings } from "./settings/settings.js"

const multiPaxos: Algorithm = (options, { lostAfter = usualLostAfter, timeouts }) =>
  MultiPaxos.layer({
    ...options,
    beatInterval: timeouts?.heartbeat ?? Math.ceil(lostAfter / 20),
    patience: timeouts && Math.floor(timeouts.election / timeouts.heartbeat) - 1
  })

const pbft: Algorithm = (options, { cluster, keys: given, lostAfter = usualLostAfter, timeouts }) =>
  Layer.unwrap(Effect.gen(function*() {
    // only a simulated node has no keys
    const keys = given === undefined
      ? testKeys(options)
      : "privateKey" in given
      ? given
      : yield* readKeys(given, options)
    const patience = timeouts === undefined ? Math.ceil(0.4 * lostAfter) : 2 * timeouts.election
    return Pbft.layer({ ...options, cluster, patience, authentication: { _tag: "Ed25519", ...keys } })
  }))

export const algorithmOf = ({ algorithm = "raft" }: Pick<Plan, "algorithm">): Algorithm =>
  ({ raft, "multi-paxos": multiPaxos, pbft })[algorithm]

type Members = Pick<Pbft.Options, "node" | "nodes">

const readKeys = (
  { privateKeyFile, publicKeysFolder }: Exclude<Plan["keys"], Keys | undefined>,
  { node, nodes }: Members
): Effect.Effect<Keys, InvalidSettings> =>
  Effect.gen(function*() {
    const fileOf = (member: string) => join(publicKeysFolder, `${member}.pub`)
    const read = (file: string) => Effect.mapError(readText(file), ({ message }) => refusal(message))
    const privateKey = yield* read(privateKeyFile)
    const publicKeys: Record<string, string> = {}
    for (const member of nodes) publicKeys[member] = yield* read(fileOf(member))
    const names = { privateKey: privateKeyFile, publicKeys: publicKeysFolder, publicKey: fileOf }
    const problem = problemOfKeys({ privateKey, publicKeys }, node, nodes, names)
    return problem === undefined ? { privateKey, publicKeys } : yield* refusal(problem)
  })

/** The encoding of a private Ed25519 key in PKCS #8, up to its 32 bytes. */
const keyPrefix = Buffer.from("302e020100300506032b657004220420", "hex")

/** Keys that follow from the names, so that the nodes of a test agree on them and a seed repeats its run. */
const testKeys = ({ node, nodes }: Members): Keys => {
  const keyOf = (name: string) =>
    createPrivateKey({
      key: Buffer.concat([keyPrefix, createHash("sha256").update(name).digest()]),
      format: "der",
      type: "pkcs8"
    })
  const publicKeyOf = (name: string) => String(createPublicKey(keyOf(name)).export({ type: "spki", format: "pem" }))
  return {
    privateKey: String(keyOf(node).export({ type: "pkcs8", format: "pem" })),
    publicKeys: Object.fromEntries(nodes.map((name) => [name, publicKeyOf(name)]))
  }
}
