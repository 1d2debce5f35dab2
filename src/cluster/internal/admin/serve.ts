/** Gives the app for operators its secrets and its address. Import it dynamically: it loads all the HTTP code. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { randomBytes } from "node:crypto"
import * as Https from "node:https"
import type { App } from "../../../edition/Endpoints.js"
import type { Address } from "../../../network/Network.js"
import { serveApp } from "../../http/appServer.js"
import { createServer, listen, maxDescriptors } from "../../http/connections.js"
import * as Secrets from "../../http/secrets.js"
import { formatAddress, isLoopback } from "../../input/address.js"
import { BadInput } from "../../input/BadInput.js"
import { appOf } from "./app.js"
import { handlersOf, type Operated, subjectOf } from "./handlers.js"

type Started<A> = Effect.Effect<A, BadInput, Scope>

const maxConnections = 512

/** A query has room for the longest id, with nine bytes for each character. */
const maxHeaderBytes = 65_536

const appWith = (operated: Operated, { tokens }: Secrets.Secrets): Started<App> =>
  Effect.gen(function*() {
    if (tokens === undefined) {
      return yield* new BadInput({
        message:
          "tokens or tokensFile is missing: the API for operators draws a token only at a loopback address of its own"
      })
    }
    return yield* appOf(yield* handlersOf(operated), tokens)
  })

/** Returns the app for the server of an application. */
export const mount = (operated: Operated, settings: Pick<Secrets.Settings, "tokens" | "tokensFile">): Started<App> =>
  Effect.flatMap(
    Secrets.read(settings),
    (secrets) =>
      Effect.zipLeft(appWith(operated, secrets), Secrets.follow(settings, secrets, { onCertificates: () => {} }))
  )

/** Listens until the Scope closes. `token` is the one that it has drawn. */
export const serve = (
  operated: Operated,
  { address, tls, tokens, tokensFile }: Omit<Secrets.Settings, "memberTls"> & { readonly address: Address }
): Started<{ readonly url: string; readonly token: string | undefined }> =>
  Effect.gen(function*() {
    // not from Random, whose seed a program may fix
    const token = (tokens ?? tokensFile) === undefined && isLoopback(address)
      ? randomBytes(24).toString("base64url")
      : undefined
    const drawn = token && JSON.stringify([{ name: "local", token, grants: [{ role: "admin" }] }])
    const settings = { tls, tokens: tokens ?? drawn, tokensFile }
    const secrets = yield* Secrets.read(settings)
    const server = createServer(
      Math.min(maxConnections, maxDescriptors() / 4),
      secrets.certificates,
      undefined,
      maxHeaderBytes
    )
    const drain = yield* serveApp(server, yield* appWith(operated, secrets))
    yield* Secrets.follow(settings, secrets, {
      onCertificates: (certificates) => server instanceof Https.Server && server.setSecureContext(certificates)
    })
    // here the address is an option of a layer, and no flag
    const bound = yield* Effect.mapError(listen(server, address), ({ message }) =>
      new BadInput({ message: message.replace(/^--/, "") }))
    yield* Effect.addFinalizer(() =>
      drain
    )
    const url = `${tls === undefined ? "http" : "https"}://${formatAddress(bound)}`
    const subject = subjectOf(operated.services)
    yield* Effect.logInfo(`${subject}: the inspector is at ${url}/${token === undefined ? "" : `#token=${token}`}`)
    return { url, token }
  })
