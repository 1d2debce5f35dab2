/** Tells Synod's own frames from those that a user sends on the raw `Network`. */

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
