/** Every secret is judged by what it contains, wherever it is given. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, Option, Random } from "effect"
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Client } from "synod/client"
import * as NodeHttp from "synod/client/NodeHttp"
import * as Secrets from "synod/cluster/http/secrets"
import * as Network from "synod/network/Network"
import { complete } from "synod/server/config"
import * as Pbft from "synod/services/Pbft"
import { connect } from "../../src/cli/internal/admin/connection.js"
import { mistakeIn } from "../../src/core/internal/certificates.js"
import { authority, member, stranger } from "../network/certificates.js"
import { seedsTo } from "../scale.js"
import { quiet } from "../services/support.js"

const good = { ...member, ca: authority }
const otherKind = String(generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }))

/** What a slip leaves of each file. */
const damaged = (seed: number) =>
  Effect.map(Random.withSeed(Random.next, seed), (share) => {
    const cut = (text: string) => text.slice(0, 12 + Math.floor(share * (text.length - 24)))
    const common = (text: string) => ["", "\n", "<html>502</html>", "file.pem", cut(text), text.replace(/\n.*/, "")]
    const texts = {
      cert: [...common(good.cert), good.key, `${good.cert}\n${cut(authority)}`],
      key: [...common(good.key), good.cert, stranger.key, otherKind],
      ca: [...common(good.ca), good.key, `${good.ca}\n${cut(stranger.cert)}`]
    }
    return (["cert", "key", "ca"] as const).flatMap((part) => texts[part].map((text) => ({ part, text })))
  })

const files = Effect.gen(function*() {
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-secrets-"))),
    (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
  )
  const path = (name: string) => join(folder, name)
  const write = (texts: Record<string, string>) => {
    for (const [name, text] of Object.entries(texts)) writeFileSync(path(name), text)
  }
  const own = { certFile: path("cert"), keyFile: path("key") }
  return { path, write, tls: { ...own, clientCaFile: path("ca") }, memberTls: { ...own, caFile: path("ca") } }
})

describe("an unusable PEM text", () => {
  it.effect.each(seedsTo(1))(
    "is refused by a node, at its start and on a reload: seed %i",
    (seed) =>
      Effect.gen(function*() {
        const { memberTls, path, tls, write } = yield* files
        for (const config of [{ tls }, { memberTls }]) {
          write(good)
          const secrets = yield* quiet(Secrets.read(config))
          for (const { part, text } of yield* damaged(seed)) {
            write({ ...good, [part]: text })
            assert.include((yield* Effect.flip(Secrets.read(config))).message, `${path(part)}: `)
            const seen: Array<string> = []
            const use = () => seen.push("used")
            yield* Effect.scoped(Secrets.follow(config, secrets, { onCertificates: use, onMemberCertificates: use }))
              .pipe(
                Effect.provide(
                  Logger.layer([Logger.make(({ message }) => seen.push(`${message}`))])
                )
              )
            assert.lengthOf(seen, 1)
            assert.match(seen[0]!, new RegExp(`${part}: .*the present secrets stay in use$`))
          }
        }
      })
  )

  it.live.each(seedsTo(1))(
    "is refused by the network, the client and synod admin: seed %i",
    (seed) =>
      quiet(Effect.gen(function*() {
        const { path, write } = yield* files
        const listen = { host: "127.0.0.1", port: 0 }
        const tcp = (tls: Network.TlsOptions) =>
          Layer.build(
            Network.layerTcp({ cluster: "c", secret: "s-0123456789abcdef", node: "a", listen, peers: {}, tls })
          )
        let port = 0
        const onListen = (address: Network.Address) => void (port = address.port)
        yield* Layer.build(
          Network.layerTcp({ cluster: "c", secret: "s-0123456789abcdef", node: "a", listen, peers: {}, onListen })
        )
        const endpoints = [`https://127.0.0.1:${port}`]
        for (const { part, text } of yield* damaged(seed)) {
          const tls = { ...good, [part]: text }
          assert.include((yield* Effect.flip(tcp(tls))).message, `tls.${part} `)
          const put = Effect.provide(
            Client.put("k", "v"),
            Layer.provide(Client.layer({ endpoints }), NodeHttp.layer(tls))
          )
          const error = yield* Effect.flip(put)
          assert.strictEqual(error._tag, "Unavailable")
          assert.include(error.message, `the option ${part} `)
          write(tls)
          const [ca, cert, key] = [Option.some(path("ca")), Option.some(path("cert")), Option.some(path("key"))]
          const admin = connect({ endpoint: endpoints, tokenFile: Option.none(), ca, cert, key })
          assert.include((yield* Effect.flip(admin)).message, `--${part}: `)
        }
      }))
  )

  it("includes a certificate outside of its time", () => {
    const problemAt = (year: string, texts: object) =>
      mistakeIn({ createPrivateKey, X509Certificate }, texts, Date.parse(year))?.problem ?? "none"
    for (const texts of [member, { ca: authority }]) {
      assert.match(problemAt("2000", texts), /is not valid before/)
      assert.strictEqual(problemAt("2100", texts), "none")
      assert.match(problemAt("2200", texts), /expired on/)
    }
  })

  it.effect("includes the certificate of a member that its own authority has not signed", () =>
    Effect.gen(function*() {
      const { memberTls, write } = yield* files
      write({ ...good, ...stranger })
      assert.include((yield* Effect.flip(Secrets.read({ memberTls }))).message, "no authority in")
      write({ ca: `${authority}\n${stranger.cert}` })
      yield* quiet(Secrets.read({ memberTls }))
    }))
})

describe("a secret that changes during the start", () => {
  it.effect("takes effect before the node serves", () =>
    quiet(Effect.gen(function*() {
      const { path, tls, write } = yield* files
      const tokensOf = (name: string) => JSON.stringify([{ name, token: name.repeat(8), grants: [] }])
      const config = { tls, tokensFile: path("tokens") }
      write({ ...good, tokens: tokensOf("old") })
      const secrets = yield* Secrets.read(config)
      write({ ...stranger, tokens: tokensOf("new") })
      const seen: Array<string> = []
      yield* Secrets.follow(config, secrets, { onCertificates: ({ cert }) => seen.push(cert) })
      assert.deepEqual(seen, [stranger.cert])
      assert.isUndefined(secrets.tokens?.grantsOf(`Bearer ${"old".repeat(8)}`))
      assert.isDefined(secrets.tokens?.grantsOf(`Bearer ${"new".repeat(8)}`))
    })))
})

describe("the keys of PBFT", () => {
  it.effect("must fit together", () =>
    Effect.gen(function*() {
      const [a, b] = [Pbft.generateKeys(), Pbft.generateKeys()]
      const given = { id: "a", listen: "127.0.0.1:1", peers: "a=127.0.0.1:1,b=127.0.0.1:2", http: "127.0.0.1:3" }
      const outcome = (privateKey: string, ofB: string) =>
        complete(
          { ...given, data: "data", algorithm: "pbft" },
          { name: "file", content: { privateKey, publicKeys: { a: a.publicKey, b: ofB } } },
          {}
        ).pipe(Effect.match({ onFailure: ({ message }) => message, onSuccess: () => "accepted" }))
      assert.strictEqual(yield* outcome(a.privateKey, b.publicKey), "accepted")
      assert.include(yield* outcome(b.privateKey, b.publicKey), "does not belong to publicKeys.a")
      assert.include(yield* outcome(a.privateKey, a.publicKey), "a and b the same key")
      assert.include(yield* outcome(a.privateKey, b.privateKey), "publicKeys.b is a private key")
      const layer = (privateKey: string) => () =>
        Pbft.layer({
          node: "a",
          nodes: ["a"],
          authentication: { _tag: "Ed25519", privateKey, publicKeys: { a: a.publicKey } }
        })
      assert.throws(layer(b.privateKey), RangeError, "does not belong")
      assert.throws(layer(""), RangeError, "the private key is not a key")
    }))
})
