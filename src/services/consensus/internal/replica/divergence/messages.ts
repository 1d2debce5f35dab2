/**
 * The messages of replicas apart from their protocol: the digest of a state, as a separate kind of message on the
 * machine's channel, and the known version of the machine and a hash of its `apply`, in the declaration of the channel.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import { string, varint } from "../../../../../network/codec/combinators.js"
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

/** Adds reports to the codec of a protocol's messages. */
export const withReports = <M>(messages: Codec<M>, version: number): Codec<M> => {
  const { declaration } = messages
  return {
    ...withSideMessages(messages, kinds),
    ...(declaration !== undefined && { declaration: declare(declaration, version) })
  }
}

/** Adds the version that the node knows to the declaration of its Schemas. Version 1 is left out. */
const declare = (schemas: string, version: number): string =>
  version > 1 ? `${schemas.slice(0, -1)},"version":${version}}` : schemas

const versionAtEnd = /,"version":(\d+)\}$/

const codeAtEnd = /,"code":(\d+)(?:,"version":\d+)?\}$/

/** A longer declaration may be sent as its hash. Nodes can then work together only if their declarations are equal. */
const maxLengthWithCode = 16_384

/** The declaration of a release with these Schemas, and with this hash of its `apply`. */
export const declarationOf = (schemas: string, code: number | undefined): string =>
  code === undefined || schemas.length > maxLengthWithCode ? schemas : `${schemas.slice(0, -1)},"code":${code}}`

export const withCode = <M>(messages: Codec<M>, code: number): Codec<M> =>
  messages.declaration === undefined
    ? messages
    : { ...messages, declaration: declarationOf(messages.declaration, code) }

/** True if a declaration has another hash of `apply`. */
export const hasOtherCode = (declaration: string, code: number | undefined): boolean =>
  Number(codeAtEnd.exec(declaration.slice(-64))?.[1] ?? code) !== code && code !== undefined

/** The version in a declaration. */
export const versionIn = (declaration: string): number => Number(versionAtEnd.exec(declaration)?.[1] ?? 1)

/** The Schemas in a declaration, without the code and the version. */
export const schemasIn = (declaration: string): string => declaration.replace(versionAtEnd, "}").replace(codeAtEnd, "}")
