/**
 * The secrets of a node: tokens, and certificates for clients and members. They come from files or from the
 * environment. A changed file is read again within a second. If its content is invalid, the present secrets stay in
 * use.
 */
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import type * as Scope from "effect/Scope"
import { createSecureContext } from "node:tls"
import { BadInput } from "../../input/BadInput.js"
import { readText } from "../../input/files.js"
import type { TlsOptions } from "../../network/Network.js"
import type { NodeConfig } from "../config.js"
import { Tokens } from "./tokens.js"

/** PEM texts. With `ca`, a client needs a certificate of this authority. */
export interface Certificates {
  readonly cert: string
  readonly key: string
  readonly ca?: string | undefined
}

export interface Secrets {
  readonly tokens: Tokens | undefined
  readonly certificates: Certificates | undefined
  /** Those for connections between members. */
  readonly ofMembers: TlsOptions | undefined
}

const lookMillis = 1_000

type Settings = Pick<NodeConfig, "memberTls" | "tls" | "tokens" | "tokensFile">

/** Reads the secrets. */
export const read = ({ memberTls, tls, tokens, tokensFile }: Settings): Effect.Effect<Secrets, BadInput> =>
  Effect.gen(function*() {
    const text = tokens ?? (tokensFile === undefined ? undefined : yield* readText(tokensFile))
    const certificates = tls && (yield* readCertificates(tls))
    const ofMembers = memberTls && (yield* readMemberCertificates(memberTls))
    for (const [file, found] of [[tls?.certFile, certificates], [memberTls?.certFile, ofMembers]] as const) {
      const problem = found && problemOf(found)
      if (problem !== undefined) return yield* new BadInput({ message: `${file}: ${problem}` })
    }
    return {
      certificates,
      ofMembers,
      tokens: text === undefined ? undefined : yield* Either.mapLeft(
        Tokens.parse(text),
        (problem) => new BadInput({ message: `${tokens === undefined ? tokensFile : "SYNOD_TOKENS"}: ${problem}` })
      )
    }
  })

const readCertificates = (
  { certFile, clientCaFile, keyFile }: NonNullable<NodeConfig["tls"]>
): Effect.Effect<Certificates, BadInput> =>
  Effect.all({
    cert: readText(certFile),
    key: readText(keyFile),
    ca: clientCaFile === undefined ? Effect.succeed(undefined) : readText(clientCaFile)
  })

const readMemberCertificates = (
  { caFile, certFile, keyFile }: NonNullable<NodeConfig["memberTls"]>
): Effect.Effect<TlsOptions, BadInput> =>
  Effect.all({ cert: readText(certFile), key: readText(keyFile), ca: readText(caFile) })

/** Returns why the certificates cannot be used. */
const problemOf = (certificates: Certificates): string | undefined => {
  try {
    createSecureContext(certificates)
    return undefined
  } catch (error) {
    return `the certificate and its key cannot be used: ${error instanceof Error ? error.message : String(error)}`
  }
}

/** Follows the files as long as the Scope is open. */
export const follow = (
  { memberTls, tls, tokens: fromEnvironment, tokensFile }: Settings,
  { certificates, tokens }: Secrets,
  { onCertificates, onMemberCertificates }: {
    readonly onCertificates: (certificates: Certificates) => void
    readonly onMemberCertificates?: (certificates: TlsOptions) => void
  }
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.all([
    tokensFile === undefined || fromEnvironment !== undefined
      ? Effect.void
      : following(tokensFile, readText(tokensFile), (text) => tokens?.replace(text)),
    tls === undefined || certificates === undefined
      ? Effect.void
      : following(tls.certFile, readCertificates(tls), ifUsable(onCertificates)),
    memberTls === undefined || onMemberCertificates === undefined
      ? Effect.void
      : following(memberTls.certFile, readMemberCertificates(memberTls), ifUsable(onMemberCertificates))
  ], { discard: true })

const ifUsable = <A extends Certificates>(use: (certificates: A) => void) => (next: A): string | undefined => {
  const problem = problemOf(next)
  if (problem === undefined) use(next)
  return problem
}

/** Calls `use` for each new content. It returns what is wrong with it. */
const following = <A>(
  name: string,
  content: Effect.Effect<A, BadInput>,
  use: (content: A) => string | undefined
): Effect.Effect<void, never, Scope.Scope> => {
  let last: string | undefined
  const look = Effect.flatMap(Effect.either(content), (found) => {
    const text = Either.isLeft(found) ? found.left.message : JSON.stringify(found.right)
    const isNew = last !== undefined && last !== text
    last = text
    if (!isNew) return Effect.void
    const problem = Either.isLeft(found) ? found.left.message : use(found.right)
    return problem === undefined
      ? Effect.logInfo(`${name} was read again`)
      : Effect.logError(`${name}: ${problem}; the present secrets stay in use`)
  })
  return Effect.asVoid(Effect.forkScoped(Effect.forever(Effect.zipRight(look, Effect.sleep(lookMillis)))))
}
