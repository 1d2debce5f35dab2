/**
 * The identity of a replica, with node:crypto. A statement that other nodes must be able to prove has an Ed25519
 * signature. A statement for one receiver has a seal: an Ed25519 signature, or an HMAC with a secret that only the two
 * nodes have.
 *
 * Signatures are made and checked on the event loop, because a protocol's handler depends on the result. A checked
 * signature is remembered, so certificates cost little.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type { KeyObject } from "node:crypto"
import {
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  sign as signWith,
  timingSafeEqual,
  verify as verifyWith
} from "node:crypto"
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Authenticator } from "../../../../../protocols/pbft/Authenticator.js"

/** Keys as PEM texts. */
export interface Keys {
  readonly privateKey: string
  /** The keys of all replicas. */
  readonly publicKeys: { readonly [node: string]: string }
  /** For HMAC: the secrets that this replica shares with each other one. */
  readonly secrets?: { readonly [node: string]: string } | undefined
}

/** Maximum number of signatures that are remembered as valid. */
const remembered = 16_384

class Identity implements Authenticator {
  private readonly privateKey: KeyObject
  private readonly publicKeys: ReadonlyMap<string, KeyObject>
  private readonly secrets: ReadonlyMap<string, Buffer> | undefined
  private readonly good = new Set<string>()

  constructor(
    private readonly self: NodeId,
    nodes: ReadonlyArray<NodeId>,
    { privateKey, publicKeys, secrets }: Keys,
    private readonly domain: string
  ) {
    this.privateKey = parse(createPrivateKey, privateKey, "the private key")
    this.publicKeys = new Map(nodes.map((node) => [
      node,
      parse(createPublicKey, keyOf(publicKeys, node, "public key"), `the public key of ${JSON.stringify(node)}`)
    ]))
    if (this.publicKeys.get(self)?.equals(createPublicKey(this.privateKey)) === false) {
      throw new RangeError(`pbft: the private key does not belong to the public key of ${JSON.stringify(self)}`)
    }
    this.secrets = secrets === undefined
      ? undefined
      : new Map(
        nodes.filter((node) => node !== self).map((node) => [node, Buffer.from(keyOf(secrets, node, "secret"))])
      )
  }

  readonly hash = (data: string | Uint8Array): string => createHash("sha256").update(data).digest("base64")

  readonly sign = (text: string): string =>
    signWith(null, Buffer.from(`${this.domain} ${text}`), this.privateKey).toString("base64")

  readonly verify = (signer: NodeId, text: string, signature: string): boolean => {
    const key = this.publicKeys.get(signer)
    if (key === undefined) return false
    const claim = `${signer} ${signature} ${text}`
    if (this.good.has(claim)) return true
    if (!verifyWith(null, Buffer.from(`${this.domain} ${text}`), key, Buffer.from(signature, "base64"))) return false
    this.good.add(claim)
    if (this.good.size > remembered) { for (const oldest of this.good) return this.good.delete(oldest) }
    return true
  }

  /** Proves the sender to one receiver, or to all nodes, which needs a signature. */
  seal(to: NodeId | undefined, body: Uint8Array): Uint8Array {
    const data = this.sealed(this.self, to, body)
    return this.secrets === undefined || to === undefined ? signWith(null, data, this.privateKey) : this.mac(to, data)
  }

  isSealed(from: NodeId, isForAll: boolean, body: Uint8Array, seal: Uint8Array): boolean {
    const data = this.sealed(from, isForAll ? undefined : this.self, body)
    if (this.secrets === undefined || isForAll) {
      const key = this.publicKeys.get(from)
      return key !== undefined && verifyWith(null, data, key, seal)
    }
    if (!this.secrets.has(from)) return false
    const own = this.mac(from, data)
    return own.length === seal.length && timingSafeEqual(own, seal)
  }

  /** An id is never empty, so a statement for all nodes cannot be confused with one for a single node. */
  private sealed(from: NodeId, to: NodeId | undefined, body: Uint8Array): Buffer {
    return Buffer.concat([Buffer.from(`${this.domain} seal ${from} ${to ?? ""} `), body])
  }

  private mac(peer: NodeId, data: Uint8Array): Buffer {
    return createHmac("sha256", this.secrets?.get(peer) ?? "").update(data).digest()
  }
}

/**
 * `domain` names the cluster and the machine: a signature for one domain is invalid in another. Throws a `RangeError`
 * where a key or a secret is missing or unusable.
 */
export const identify = (self: NodeId, nodes: ReadonlyArray<NodeId>, keys: Keys, domain: string): Identity =>
  new Identity(self, nodes, keys, domain)

const parse = (read: (pem: string) => KeyObject, pem: string, name: string): KeyObject => {
  try {
    return read(pem)
  } catch (cause) {
    throw new RangeError(`pbft: ${name} is not a key in PEM format`, { cause })
  }
}

const keyOf = (keys: { readonly [node: string]: string }, node: string, kind: string): string => {
  const key = Object.hasOwn(keys, node) ? keys[node] : undefined
  if (key === undefined || /^[\s\0]*$/.test(key)) {
    throw new RangeError(`pbft: there is no ${kind} of ${JSON.stringify(node)}`)
  }
  return key
}
