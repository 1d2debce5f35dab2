/**
 * Checks PEM texts by what they contain. Node.js accepts an empty certificate or key, skips an authority that it cannot
 * read, and trusts the authorities of the machine instead of an empty one.
 *
 * Servers, networks and clients share these checks, so the caller passes the functions of `node:crypto`.
 *
 * @internal
 */

/** What the checks need of an `X509Certificate`. */
interface Certificate<Key> {
  readonly ca: boolean
  readonly issuer: string
  readonly subject: string
  readonly validFrom: string
  readonly validTo: string
  readonly checkPrivateKey: (key: Key) => boolean
}

/** What the checks need of `node:crypto`. */
export interface Crypto<Key> {
  readonly X509Certificate: new(pem: string) => Certificate<Key>
  readonly createPrivateKey: (pem: string) => Key
}

/** PEM texts. An absent one is not checked. */
export interface Texts {
  readonly ca?: string | undefined
  readonly cert?: string | undefined
  readonly key?: string | undefined
}

/** The text that cannot be used, and the rest of a sentence that begins with its name. */
export interface Mistake {
  readonly part: keyof Texts
  readonly problem: string
}

/** Returns each certificate of a text. One that was cut off is included, so that reading it fails. */
export const certificatesIn = (text: string): ReadonlyArray<string> =>
  text.split(/(?=-----BEGIN)/).filter((block) =>
    /^-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/.test(block) || /^-----BEGIN(?![^]*-----END)/.test(block)
  ).concat(/\n(?:-{1,5}|-----(?:B|BE|BEG|BEGI))$/.exec(text) ?? [])

/** Returns the first mistake. `now` is the real time in milliseconds, because TLS knows no virtual one. */
export const mistakeIn = <Key>(crypto: Crypto<Key>, { ca, cert, key }: Texts, now: number): Mistake | undefined => {
  const authorities = ca === undefined ? undefined : readAll(crypto, ca)
  const problem = typeof authorities === "object" ? authorityProblem(authorities, now) : authorities
  if (problem !== undefined) return { part: "ca", problem }
  if (cert === undefined && key === undefined) return undefined
  const chain = readAll(crypto, cert ?? "")
  if (typeof chain === "string") return { part: "cert", problem: chain }
  const own = chain[0]! // there is at least one
  const period = periodProblem(own, now)
  if (period !== undefined) return { part: "cert", problem: `has a certificate that ${period}` }
  try {
    return own.checkPrivateKey(crypto.createPrivateKey(key ?? ""))
      ? undefined
      : { part: "key", problem: "is not the key of the certificate" }
  } catch {
    return { part: "key", problem: "has no private key in PEM format without a passphrase" }
  }
}

const readAll = <Key>(crypto: Crypto<Key>, text: string): ReadonlyArray<Certificate<Key>> | string => {
  const blocks = certificatesIn(text)
  if (blocks.length === 0) return "has no certificate in PEM format"
  try {
    return blocks.map((block) => new crypto.X509Certificate(block))
  } catch {
    return "has a certificate that is damaged or incomplete"
  }
}

/** A list of authorities may keep expired ones. A self-signed certificate is its own authority. */
const authorityProblem = <Key>(all: ReadonlyArray<Certificate<Key>>, now: number): string | undefined => {
  const authorities = all.filter(({ ca, issuer, subject }) => ca || issuer === subject)
  if (authorities.length === 0) return "has no certificate of an authority"
  const periods = authorities.map((one) => periodProblem(one, now))
  return periods.includes(undefined) ? undefined : `has an authority whose certificate ${periods[0]}`
}

const periodProblem = <Key>({ validFrom, validTo }: Certificate<Key>, now: number): string | undefined => {
  if (now < Date.parse(validFrom)) return `is not valid before ${validFrom}`
  return now > Date.parse(validTo) ? `expired on ${validTo}` : undefined
}
