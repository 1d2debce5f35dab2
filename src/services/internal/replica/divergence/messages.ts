/**
 * The messages of replicas apart from their protocol: the digest of a state, as a separate kind of message on the
 * machine's channel, and the known version of the machine, in the declaration of the channel.
 *
 * @internal
 */
import { string, varint } from "../../../../codec/combinators.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Codec } from "../../../../network/Codec.js"
import type { Endpoint } from "../../../../network/Network.js"
import { sideKind, withSideMessages } from "../sideMessages.js"

/** The state of a node at a mark. */
export class Report {
  constructor(
    /** The log index of the mark. */
    readonly index: number,
    readonly digest: string,
    /** How the digest was computed. Digests of different kinds cannot be compared. */
    readonly kind: string,
    /** The highest version of the machine that the node knows. */
    readonly version: number,
    /** The duration of the digest. */
    readonly millis: number
  ) {}
}

const kinds = [sideKind(250, Report, { index: varint, digest: string, kind: string, version: varint, millis: varint })]

/** Adds reports to the codec of a protocol's messages. Releases that do not know reports never receive one. */
export const withReports = <M>(messages: Codec<M>, version: number, hasPages = false): Codec<M> => {
  const { declaration } = messages
  return {
    ...withSideMessages(messages, kinds),
    ...(declaration !== undefined && { declaration: declare(declaration, version, hasPages) })
  }
}

/** Adds the versions that the node knows to the declaration of its Schemas. Version 1 is left out. */
const declare = (schemas: string, version: number, hasPages: boolean): string => {
  const known = `${hasPages ? `,"pages":1` : ""}${version > 1 ? `,"version":${version}` : ""}`
  return known === "" ? schemas : `${schemas.slice(0, -1)}${known}}`
}

const knownAtEnd = /(,"pages":1)?(?:,"version":(\d+))?\}$/

/** The version in a declaration. */
export const versionIn = (declaration: string): number => Number(knownAtEnd.exec(declaration)?.[2] ?? 1)

/** The Schemas in a declaration, without the versions. */
export const schemasIn = (declaration: string): string => declaration.replace(knownAtEnd, "}")

/** Returns whether a node is known to read snapshots that are in pages. */
export const knowsPages = (links: Pick<Endpoint<never>, "peer"> | undefined, node: NodeId): boolean =>
  knownAtEnd.exec(links?.peer?.(node)?.declaration ?? "")?.[1] !== undefined

/** Returns whether a node is known to read no snapshots that are in pages. */
export const lacksPages = (links: Pick<Endpoint<never>, "peer"> | undefined, node: NodeId): boolean =>
  links?.peer?.(node) !== undefined && !knowsPages(links, node)

/** Returns whether every member is known to read snapshots that are in pages. */
export const readPages = (
  members: ReadonlyArray<{ readonly node: NodeId }>,
  self: NodeId,
  links: Pick<Endpoint<never>, "peer"> | undefined
): boolean => members.every(({ node }) => node === self || knowsPages(links, node))
