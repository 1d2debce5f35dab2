/** The settings that `synod node` and a node of durable actors share. Each function returns a text if it refuses. */
import { isNodeId } from "../../core/NodeId.js"
import type { Address } from "../../network/Network.js"
import { formatAddress, parseAddress } from "./address.js"

export interface Peers {
  readonly [node: string]: Address
}

export const isBlank = (text: string): boolean => /^[\s\0]*$/.test(text)

const maxMembers = 31

/** Returns the members by id, from `a=host:port,b=host:port` or from a record. */
export const parsePeers = (origin: string, given: string | { readonly [node: string]: string }): Peers | string => {
  const peers = new Map<string, Address>()
  const holders = new Map<string, string>()
  for (const [id, text] of typeof given === "string" ? entriesIn(given).map(pair) : Object.entries(given)) {
    if (isBlank(id + text)) return `${origin} has an empty entry: remove the comma that has no member beside it`
    const address = parseAddress(text)
    if (!isNodeId(id) || address === undefined || address.port === 0) {
      return `${origin} takes id=host:port,id=host:port,..., got ${JSON.stringify(`${id}=${text}`)}`
    }
    if (peers.has(id)) return `${origin} names ${JSON.stringify(id)} twice`
    const holder = holders.get(formatAddress(address))
    if (holder !== undefined) return `${origin} gives ${holder} and ${id} the same address, ${text}`
    peers.set(id, address)
    holders.set(formatAddress(address), id)
  }
  return peers.size > maxMembers
    ? `${origin} names ${peers.size} members, and at most ${maxMembers} make a cluster`
    : Object.fromEntries(peers)
}

/** Returns the ids of the members, from what `parsePeers` takes or from their names alone. */
export const parseNames = (
  origin: string,
  given: string | ReadonlyArray<string> | { readonly [node: string]: string }
): ReadonlyArray<string> | string => {
  if (isList(given)) return checkNames(origin, given)
  if (typeof given !== "string" || given.includes("=")) {
    const peers = parsePeers(origin, given)
    return typeof peers === "string" ? peers : Object.keys(peers)
  }

  // without addresses, nothing tells two names from one that has a blank
  const names = entriesIn(given)
  const joined = names.find((name) => /[\s;]/.test(name))
  return joined === undefined
    ? checkNames(origin, names)
    : `${origin} takes commas between its members, got ${JSON.stringify(joined)}. If that is one name, write each ` +
      "member as id=host:port"
}

export const isList = (given: unknown): given is ReadonlyArray<string> => Array.isArray(given)

const checkNames = (origin: string, names: ReadonlyArray<string>): ReadonlyArray<string> | string =>
  names.every(isNodeId) && new Set(names).size === names.length
    ? names
    : `${origin} takes different names of 1 to 255 printable characters, got ${JSON.stringify(names.join())}`

/** A long list in YAML has spaces and line breaks. They would become a part of a name. */
const entriesIn = (list: string): ReadonlyArray<string> => list.split(",").map((entry) => entry.trim())

const pair = (text: string): readonly [string, string] => {
  const equals = text.indexOf("=")
  return equals < 0 ? [text, ""] : [text.slice(0, equals), text.slice(equals + 1)]
}

type PemFile = `tls${"Cert" | "Key" | "ClientCa"}File` | `member${"Cert" | "Key" | "Ca"}File`

export interface PemFiles {
  /** For HTTPS. With `clientCaFile`, clients need a certificate. */
  readonly tls?:
    | { readonly certFile: string; readonly keyFile: string; readonly clientCaFile?: string | undefined }
    | undefined
  /** For TLS between the members. */
  readonly memberTls?: { readonly certFile: string; readonly keyFile: string; readonly caFile: string } | undefined
}

export const pemFilesOf = (
  given: { readonly [file in PemFile]?: string | undefined },
  name: (file: PemFile) => string = (file) => file
): PemFiles | string => {
  const { memberCaFile, memberCertFile, memberKeyFile, tlsCertFile, tlsClientCaFile, tlsKeyFile } = given
  const tls = tlsCertFile === undefined || tlsKeyFile === undefined
    ? undefined
    : { certFile: tlsCertFile, keyFile: tlsKeyFile, clientCaFile: tlsClientCaFile }
  if (tls === undefined && (tlsCertFile ?? tlsKeyFile ?? tlsClientCaFile) !== undefined) {
    return `TLS needs both ${name("tlsCertFile")} and ${name("tlsKeyFile")}`
  }
  const memberTls = memberCertFile === undefined || memberKeyFile === undefined || memberCaFile === undefined
    ? undefined
    : { certFile: memberCertFile, keyFile: memberKeyFile, caFile: memberCaFile }
  if (memberTls === undefined && (memberCertFile ?? memberKeyFile ?? memberCaFile) !== undefined) {
    return `TLS between members needs ${name("memberCertFile")}, ${name("memberKeyFile")} and ${name("memberCaFile")}`
  }
  return { memberTls, tls }
}
