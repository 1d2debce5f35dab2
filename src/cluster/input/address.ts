/** Addresses as people write them: `host:port`, `[::1]:port`, `[fe80::1%eth0]:port`. */
import { isLoopbackHost } from "../../core/internal/exposure.js"
import type { Address } from "../../network/Network.js"

/** Returns the address, or undefined for an invalid text. Port 0 is valid, and means any free port. */
export const parseAddress = (text: string): Address | undefined => {
  const match = /^(?:\[([0-9a-fA-F:.]+(?:%[^\s:[\]/%]+)?)\]|([^\s:[\]/]+)):(\d{1,5})$/.exec(text)
  const host = match?.[1] ?? match?.[2]
  const port = Number(match?.[3])
  return host === undefined || !(port <= 65_535) ? undefined : { host, port }
}

/** The inverse of `parseAddress`. */
export const formatAddress = ({ host, port }: Address): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`

/** Whether only this machine can reach the address. */
export const isLoopback = ({ host }: Address): boolean => isLoopbackHost(host)

/** Returns why it is impossible to listen at an address, for an error code of the system. */
export const cannotListen = (option: string, address: Address, code: string): string =>
  `--${option}: cannot listen on ${formatAddress(address)}: ${reasons[code] ?? code}`

const reasons: { readonly [code: string]: string } = {
  EADDRINUSE: "the port is in use (EADDRINUSE)",
  EADDRNOTAVAIL: "the address is not one of this machine (EADDRNOTAVAIL)",
  EACCES: "permission denied (EACCES)",
  ENOTFOUND: "no such host (ENOTFOUND)"
}
