/** Checks the Ed25519 keys with which the members of a PBFT cluster sign. */
import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto"

/** What the user calls each key: a field of a configuration, or a file. */
export interface KeyNames {
  readonly privateKey: string
  readonly publicKeys: string
  readonly publicKey: (node: string) => string
}

/** Returns what is wrong with the keys of the member `id`, as a sentence. The keys are PEM texts. */
export const problemOfKeys = (
  { privateKey, publicKeys }: { readonly privateKey: string; readonly publicKeys: Readonly<Record<string, string>> },
  id: string,
  nodes: ReadonlyArray<string>,
  names: KeyNames
): string | undefined => {
  const malformed = (name: string) => `${name} is not an Ed25519 key in PEM format`
  if (!isKey(createPrivateKey, privateKey)) return malformed(names.privateKey)
  const owners = new Map<string, string>()
  for (const node of nodes) {
    const [name, pem] = [names.publicKey(node), publicKeys[node]]
    if (pem === undefined) return `${name} is missing`
    if (!isKey(createPublicKey, pem)) return malformed(name)
    if (isKey(createPrivateKey, pem)) return `${name} is a private key; give its public key (openssl pkey -pubout)`
    const owner = owners.get(publicKeyOf(pem))
    if (owner !== undefined) return `${names.publicKeys} gives ${owner} and ${node} the same key`
    owners.set(publicKeyOf(pem), node)
  }
  return owners.get(publicKeyOf(privateKey)) === id
    ? undefined
    : `${names.privateKey} does not belong to ${names.publicKey(id)}`
}

const publicKeyOf = (pem: string): string => String(createPublicKey(pem).export({ type: "spki", format: "pem" }))

const isKey = (read: (pem: string) => KeyObject, pem: string): boolean => {
  try {
    return read(pem).asymmetricKeyType === "ed25519"
  } catch {
    return false
  }
}
