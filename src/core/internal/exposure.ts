/** The rules for what a node and its clients expose to a network. */

/** Whether only this machine can reach a host. A URL writes an IPv6 address in brackets. */
export const isLoopbackHost = (host: string): boolean => /^(localhost|::1|\[::1\]|127(\.\d{1,3}){3})$/.test(host)

/** Whether a request to this URL would cross a network as plain text. */
export const isExposed = ({ hostname, protocol }: { readonly hostname: string; readonly protocol: string }): boolean =>
  (protocol === "http:" || protocol === "ws:") && !isLoopbackHost(hostname)

/** Whoever records one handshake can try guesses of the secret offline. */
const minSecretLength = 16

/** Returns why a secret cannot protect a cluster, as the end of a sentence about it. Blanks and zeros do not count. */
export const weaknessOf = (secret = ""): string | undefined => {
  const { length } = secret.replaceAll("\0", "").trim()
  if (length >= minSecretLength) return undefined
  const flaw = length === 0 ? "is empty" : `has fewer than ${minSecretLength} characters`
  return `${flaw}: make one with \`openssl rand -hex 32\`, and give it to all nodes`
}
