/**
 * The secrets of a node: tokens, and certificates for clients and members. They come from files or from the
 * environment. A changed file is read again within a second. If its content is invalid, the present secrets stay in
 * use.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { createPrivateKey, X509Certificate } from "node:crypto"
import { createSecureContext } from "node:tls"
import type { Mistake } from "../../core/internal/certificates.js"
import { certificatesIn, mistakeIn } from "../../core/internal/certificates.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import type { TlsOptions } from "../../network/Network.js"
import { BadInput } from "../input/BadInput.js"
import { readText } from "../input/files.js"
import { Tokens } from "./tokens.js"

/** PEM texts. With `ca`, a client needs a certificate of this authority. */
export interface Certificates {
  readonly cert: string
  readonly key: string
  readonly ca?: string | undefined
}

export interface Secrets {
  readonly tokens: Tokens | undefined
  /** The text from which the tokens were read. */
  readonly tokensText: string | undefined
  readonly certificates: Certificates | undefined
  /** Those for connections between members. */
  readonly ofMembers: TlsOptions | undefined
}

const lookMillis = 1_000

/** Where the secrets are. */
export interface Settings {
  /** The file with the tokens of the clients, or its content. */
  readonly tokensFile?: string | undefined
  readonly tokens?: string | undefined
  /** The PEM files for HTTPS. With `clientCaFile`, clients need a certificate. */
  readonly tls?:
    | { readonly certFile: string; readonly keyFile: string; readonly clientCaFile?: string | undefined }
    | undefined
  /** The PEM files for TLS between the members. */
  readonly memberTls?: { readonly certFile: string; readonly keyFile: string; readonly caFile: string } | undefined
}

/** Reads the secrets. */
export const read = ({ memberTls, tls, tokens, tokensFile }: Settings): Effect.Effect<Secrets, BadInput> =>
  Effect.gen(function*() {
    const text = tokens ?? (tokensFile === undefined ? undefined : yield* readText(tokensFile))
    const certificates = tls && (yield* readCertificates(tls))
    const ofMembers = memberTls && (yield* readMemberCertificates(memberTls))
    if (tokens !== undefined && tokensFile !== undefined) {
      yield* ObservedLog.warning(`${tokensFile} and its changes have no effect, because SYNOD_TOKENS is set`)
    }
    for (const [file, found] of [[tls?.certFile, certificates], [memberTls?.certFile, ofMembers]] as const) {
      const [own] = parse(found?.cert ?? "")
      if (own?.ca !== true || own.issuer === own.subject) continue
      yield* ObservedLog.warning(
        `${file} is the certificate of an authority, so its key can sign further ones: issue it with CA:FALSE`
      )
    }
    return {
      certificates,
      ofMembers,
      tokensText: text,
      tokens: text === undefined ? undefined : yield* Effect.mapError(
        Effect.fromResult(Tokens.parse(text)),
        (problem) => new BadInput({ message: `${tokens === undefined ? tokensFile : "SYNOD_TOKENS"}: ${problem}` })
      )
    }
  })

const readCertificates = (
  { certFile, clientCaFile, keyFile }: NonNullable<Settings["tls"]>
): Effect.Effect<Certificates, BadInput> =>
  Effect.all({
    cert: readText(certFile),
    key: readText(keyFile),
    ca: clientCaFile === undefined ? Effect.succeed(undefined) : readText(clientCaFile)
  }).pipe(Effect.tap((texts) => refuse({ cert: certFile, key: keyFile, ca: clientCaFile }, mistakeOf(texts))))

const readMemberCertificates = (
  { caFile, certFile, keyFile }: NonNullable<Settings["memberTls"]>
): Effect.Effect<TlsOptions, BadInput> =>
  Effect.all({ cert: readText(certFile), key: readText(keyFile), ca: readText(caFile) }).pipe(
    Effect.tap((texts) =>
      refuse({ cert: certFile, key: keyFile, ca: caFile }, mistakeOf(texts) ?? memberMistakeOf(texts, caFile))
    )
  )

const refuse = (files: Certificates, mistake: Mistake | undefined): Effect.Effect<void, BadInput> =>
  mistake === undefined ? Effect.void : new BadInput({ message: `${files[mistake.part]}: ${mistake.problem}` })

const mistakeOf = (certificates: Certificates): Mistake | undefined => {
  const mistake = mistakeIn(
    { createPrivateKey, X509Certificate },
    certificates,
    Clock.Clock.defaultValue().currentTimeMillisUnsafe()
  )
  if (mistake !== undefined) return mistake
  try {
    createSecureContext(certificates) // OpenSSL has rules of its own, such as the size of a key
    return undefined
  } catch (error) {
    return { part: "cert", problem: `the certificate and its key cannot be used: ${String(error)}` }
  }
}

/** The extended key usages of a server and of a client. A member is both. */
const usages = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"]

const parse = (text: string) => certificatesIn(text).map((block) => new X509Certificate(block))

/** Returns why the other members, which have the same authority, would refuse this one. */
const memberMistakeOf = ({ ca, cert }: TlsOptions, caFile: string): Mistake | undefined => {
  const [chain, authorities] = [parse(cert), parse(ca)]
  const isTrusted = (one: X509Certificate): boolean =>
    authorities.some((by) => one.raw.equals(by.raw) || (one.checkIssued(by) && one.verify(by.publicKey)))
  if (!chain.some(isTrusted)) {
    return { part: "cert", problem: `has a certificate that no authority in ${caFile} has signed` }
  }
  const allowed: ReadonlyArray<string> = chain[0]?.keyUsage ?? usages
  return usages.every((usage) => allowed.includes(usage))
    ? undefined
    : { part: "cert", problem: "has a certificate whose extendedKeyUsage lacks serverAuth or clientAuth" }
}

/** Follows the files as long as the Scope is open. It also finds the changes since the secrets were read. */
export const follow = (
  { memberTls, tls, tokens: fromEnvironment, tokensFile }: Settings,
  { certificates, ofMembers, tokens, tokensText }: Secrets,
  { onCertificates, onMemberCertificates }: {
    readonly onCertificates: (certificates: Certificates) => void
    readonly onMemberCertificates?: (certificates: TlsOptions) => void
  }
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.all([
    tokensFile === undefined || fromEnvironment !== undefined
      ? Effect.void
      : following(tokensFile, tokensText, readText(tokensFile), (text) => tokens?.replace(text)),
    tls === undefined || certificates === undefined
      ? Effect.void
      : following(tls.certFile, certificates, readCertificates(tls), (next) => void onCertificates(next)),
    memberTls === undefined || onMemberCertificates === undefined
      ? Effect.void
      : following(
        memberTls.certFile,
        ofMembers,
        readMemberCertificates(memberTls),
        (next) => void onMemberCertificates(next)
      )
  ], { discard: true })

/** Calls `use` for each new content. It returns what is wrong with it. */
const following = <A>(
  name: string,
  first: A | undefined,
  content: Effect.Effect<A, BadInput>,
  use: (content: A) => string | undefined
): Effect.Effect<void, never, Scope.Scope> => {
  let last = JSON.stringify(first)
  const look = Effect.flatMap(Effect.result(content), (found) => {
    const text = Result.isFailure(found) ? found.failure.message : JSON.stringify(found.success)
    const isNew = last !== text
    last = text
    if (!isNew) return Effect.void
    const refusal = Result.isFailure(found) ? undefined : use(found.success)
    const problem = Result.isFailure(found) ? found.failure.message : refusal && `${name}: ${refusal}`
    return problem === undefined
      ? Effect.logInfo(`${name} was read again`)
      : ObservedLog.error(`${problem}; the present secrets stay in use`)
  })
  const guarded = Effect.catchDefect(
    look,
    (defect) => ObservedLog.error(`${name}: ${String(defect)}; the present secrets stay in use`)
  )
  return Effect.andThen(
    guarded,
    Effect.asVoid(Microtask.forkScoped(Microtask.forever(Effect.delay(guarded, lookMillis))))
  )
}
