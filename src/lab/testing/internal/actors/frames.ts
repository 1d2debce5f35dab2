/** Tells Synod's own frames from those that a user sends on the raw `Network`, and its own protocols from the user's. */
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { NodeOptions } from "../../../../node/internal/NodeOptions.js"

/** The channels on which Synod's services run a protocol. */
const ownProtocols =
  /^(failure-detector|sort|two-phase-commit|one-phase commit|paxos-commit|store .*|graph\/.*|mutual-exclusion\/.*)$/

/** The channel of a replica has the name of its machine, but only a replica has the internal option `mayBeLost`. */
export const isOwnProtocol = <P extends Vocabulary>({ channel = "", mayBeLost }: NodeOptions<P>): boolean =>
  mayBeLost !== undefined || ownProtocols.test(channel)

/** The channels of Synod's services that no protocol actor runs. A cluster may add a suffix after a blank. */
const ownChannels = /^(actors|durable-actors|bulk|sort-bulk|synod\/.*|actor-store\/.*)( |$)/

/** `protocols` has the channels of protocol actors. Their services also use channels below them, such as `locks/clients`. */
export const isOwnChannel = (channel: string, protocols: ReadonlySet<string>): boolean =>
  ownChannels.test(channel) ||
  [...protocols].some((own) => channel === own || channel.startsWith(`${own}/`) || channel.startsWith(`${own} `))

/** Encoded messages may contain `Redacted` values, so the text of a frame keeps only their length. */
export const withoutBytes = (text: string): string =>
  text.replace(/(?:Uint8Array|Buffer)\((\d+)\)(?: \[Uint8Array\])? \[[^\]]*\]/g, "$1 bytes")
    .replace(/<Buffer [^>]*>/g, "bytes")
